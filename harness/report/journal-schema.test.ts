// To regenerate docs/journal.schema.json: node --test --test-update-snapshots harness/report/journal-schema.test.ts
import { join } from 'node:path'
import { test } from 'node:test'
import { format } from 'oxfmt'
import { z } from 'zod'
import { journal } from '#protocol/journal.ts'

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
  const { code } = await format(
    'journal.schema.json',
    JSON.stringify({ title: 'journal.json of a firedrill drill', ...schema }),
    {
      printWidth: 120,
    },
  )
  const file = join(import.meta.dirname, '..', '..', 'docs', 'journal.schema.json')
  context.assert.fileSnapshot(code, file, { serializers: [String] })
})
