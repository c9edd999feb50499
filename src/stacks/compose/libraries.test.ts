import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { readSourceFile } from '#stacks/plugin.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { readLibraries } from './libraries.ts'

const library = `name: Acme
databases: [postgres]
recognize: { errors: [Acme] }
remedies:
  - { cures: [hung], change: Set it., code: { where: here, snippet: 'timeout=2' }, docs: 'https://example.com' }
`

async function read(context: TestContext, text: string, path = 'acme.yaml') {
  const folder = writeProject(context, { 'firedrill.yaml': 'compose: compose.yaml', 'acme.yaml': text })
  return readLibraries(await readSourceFile(join(folder, 'firedrill.yaml')), [path])
}

test("a library's ID is the name of its file", async (context) => {
  assert.partialDeepStrictEqual(await read(context, library), { acme: { name: 'Acme' } })
  await assert.rejects(read(context, library, 'other.yaml'), /other\.yaml/)
})

for (const [correct, wrong, message] of [
  ['postgres', 'oracle', /acme\.yaml:2:.*expected one of .*postgres/],
  ['[Acme]', "['(']", /acme\.yaml:3:.*regular expression/],
  ['hung', 'hang', /acme\.yaml:5:.*hang/],
  ['=2', '={{limit}}', /acme\.yaml:5:.*entry in timeouts for \{\{limit/],
  ['timeout=2', '::error', /acme\.yaml:5:.*no line that starts with ::/],
  ['change', 'since: { npm/acme: 3.10 }, change', /acme\.yaml:5:.*version in quotes/],
  ['https://', 'javascript:', /acme\.yaml:5:.*expected a URL/],
] as const)
  test(`${wrong} is refused with its line`, (context) =>
    assert.rejects(read(context, library.replace(correct, wrong)), message))
