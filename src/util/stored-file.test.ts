import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { currentVersion, type Format, migrations, withVersion } from '#schema/migrations/index.ts'
import type { Migration } from '#schema/migrations/migration.ts'
import { upgrade } from './stored-file.ts'

/** Adds a migration that raises the format's version, until the test ends. */
function addMigration(context: TestContext, format: Format, key: string): void {
  const list = migrations[format] as Migration[]
  list.push({ from: currentVersion(format), migrate: (stored) => void Object.assign(stored, { [key]: true }) })
  context.after(() => list.pop())
}

test('a file passes through the migrations from its own version on', (context) => {
  const first = currentVersion('run-entry')
  addMigration(context, 'run-entry', 'second')
  addMigration(context, 'run-entry', 'third')
  const schemaVersion = first + 2
  const read = (content: object) => upgrade('run-entry', content, 'run.json')
  assert.deepEqual(read({}), { content: { schemaVersion, second: true, third: true }, isMigrated: true })
  assert.deepEqual(read({ schemaVersion: first + 1 }).content, { schemaVersion, third: true })
  assert.deepEqual(read(withVersion('run-entry', {})), { content: { schemaVersion }, isMigrated: false })
  assert.throws(() => read({ schemaVersion: schemaVersion + 1 }), /run\.json comes from a newer release/)
})

test('the journals of cases and data sets get the new version too', (context) => {
  const journalOf = (schemaVersion: number) => {
    const own = { schemaVersion, largestStoreBytes: 1 }
    return { ...own, cases: [{ journal: { ...own, dataSets: { stock: { ...own } } } }] }
  }
  const version = currentVersion('journal')
  addMigration(context, 'journal', 'added')
  const { content } = upgrade('journal', journalOf(version), 'journal.json')
  assert.deepEqual(content, { ...journalOf(version + 1), added: true })
})
