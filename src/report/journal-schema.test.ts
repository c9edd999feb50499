// To regenerate the published schema: npm run docs
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { format } from 'oxfmt'
import { z } from 'zod'
import { journal } from '#schema/journal/journal.ts'

const root = join(import.meta.dirname, '../..')
const file = join(root, 'docs/reference/journal.schema.json')

void test('the published JSON Schema of journal.json is current', async (context) => {
  const schema = z.toJSONSchema(journal, {
    io: 'output',
    // Fields with a default may be absent from a stored journal.
    override: ({ jsonSchema }) => {
      const { properties = {}, required } = jsonSchema
      const hasDefault = (name: string): boolean => Object.hasOwn(Object(properties[name]), 'default')
      if (required !== undefined) jsonSchema.required = required.filter((name) => !hasDefault(name))
    },
  })
  // The results of a data set have the keys of a journal.
  Object.assign(schema.properties!['dataSets']!, { additionalProperties: { $ref: '#' } })
  const { code } = await format(
    'journal.schema.json',
    JSON.stringify({ title: 'journal.json of a firedrill drill', ...schema }),
    {
      printWidth: 120,
    },
  )
  context.assert.fileSnapshot(code, file, { serializers: [String] })
})

void test('the journals of the recorded drills satisfy the published schema', () => {
  const published = new Ajv2020({ strict: false }).compile(JSON.parse(readFileSync(file, 'utf8')) as object)
  const paths = globSync(join(root, 'test/golden/*/journal.json'))
  assert.notEqual(paths.length, 0)
  for (const path of paths) {
    const recorded = JSON.parse(readFileSync(path, 'utf8')) as object
    assert.ok(published(recorded), `${path}: ${JSON.stringify(published.errors)}`)
    assert.equal(published({ ...recorded, verdict: 'maybe' }), false)
  }
})
