// Lists the documents, collections and indexes of a MongoDB server. Many images have no shell, so it uses the driver.
import { BSON, type CollectionInfo, type Db, type Document } from 'mongodb'
import type { Contents, ListContents } from '../contents.ts'
import { createClient } from './driver.ts'

/** They describe the server, its accounts and its replica set. */
const serverDatabases = ['admin', 'config', 'local']

/** A restore may reorder the options. The order within one of them, such as an index's key, matters. */
function formatOptions(options: Document): string {
  return BSON.EJSON.stringify(Object.entries(options).toSorted(([left], [right]) => left.localeCompare(right, 'en')))
}

async function listCollection(database: Db, info: CollectionInfo, name: string, contents: Contents): Promise<void> {
  const id = `${database.databaseName}.${info.name}`
  const isStored = info.type !== 'view'
  const label = `${isStored ? 'definition of' : 'view'} ${name}`
  contents.define({ id, label, name, tableId: isStored ? id : undefined }, formatOptions(info.options ?? {}))
  if (!isStored) return
  const collection = database.collection(info.name)
  const indexes = await collection.indexes()
  for (const { v: _version, ns: _namespace, background: _background, ...index } of indexes) {
    const definition = { id: `${id} ${index.name}`, label: `index ${index.name} of ${name}`, name, tableId: id }
    contents.define(definition, formatOptions(index))
  }
  contents.beginTable({ id, name, unit: 'document' })
  for await (const document of collection.find<Buffer>({}, { raw: true })) {
    const bytes = Buffer.from(document.buffer, document.byteOffset, document.length)
    contents.addRow(bytes, 0, bytes.length)
  }
}

export const listContents: ListContents = ({ url, withPort }, contents) =>
  withPort(async (port) => {
    await using client = createClient(url, { host: '127.0.0.1', port }, 1)
    const { databases } = await client.db().admin().listDatabases({ nameOnly: true, authorizedDatabases: false })
    for (const { name: databaseName } of databases.filter(({ name }) => !serverDatabases.includes(name))) {
      const database = client.db(databaseName)
      const qualifier = databaseName === url.path ? '' : `${databaseName}.`
      for (const info of await database.listCollections({}, { nameOnly: false }).toArray())
        if (!info.name.startsWith('system.')) await listCollection(database, info, qualifier + info.name, contents)
    }
  })
