// Keeps the plug-in interface small. The patterns rely on the formatter's layout.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'

const read = (file: string): string => readFileSync(join(checkout, file), 'utf8')

function exportedNames(source: string): readonly string[] {
  const code = source.replaceAll(/\/\/.*/g, '')
  const reexport = /^export (?:type )?\{([^}]*)\} from '.*'$/gm
  assert.equal(code.replaceAll(reexport, '').trim(), '', 'expected only named re-exports')
  return [...code.matchAll(reexport)].flatMap(([, list = '']) => list.match(/\w+(?=\s*(,|$))/g) ?? [])
}

/** Includes inherited members. */
function membersOf(source: string, name: string): readonly string[] {
  const found = new RegExp(`^export interface ${name}\\b([^{]*)\\{$(.*?)^\\}`, 'ms').exec(source)
  assert.ok(found, `found no interface ${name}`)
  const [, heading = '', body = ''] = found
  const parents = heading.replaceAll(/<[^>]*>|\bextends\b/g, '').match(/\w+/g) ?? []
  const own = body.match(/(?<=^ {2}(?:readonly |get )?)[\w'-]+(?=[?:(<])/gm) ?? []
  return [...parents.flatMap((parent) => membersOf(source, parent)), ...own]
}

test('plugin.ts exports at most 60 names', () => {
  const names = exportedNames(read('src/harness/plugin.ts'))
  assert.ok(names.length <= 60, `${names.length} names: ${names.join(', ')}`)
})

test('a stack implements at most 46 members', () => {
  const files = [
    'src/harness/stack.ts',
    'src/harness/fuzz-profile.ts',
    'src/harness/measure/analysis.ts',
    'src/world/deployment.ts',
  ]
  const source = files.map(read).join('\n')
  const members = ['Stack', 'PreparedStack', 'StackDescription', 'Analysis'].flatMap((name) => membersOf(source, name))
  assert.ok(members.length <= 46, `${members.length} members: ${members.join(', ')}`)
})

test('every exported name is counted, and other forms of export are rejected', () => {
  const source = "export {\n  type A,\n  b as c,\n} from './a.ts'\nexport type { D } from './d.ts'"
  assert.deepEqual(exportedNames(source), ['A', 'c', 'D'])
  for (const statement of ["export * from './a.ts'", "export * as all from './a.ts'", 'export const all = {}'])
    assert.throws(() => exportedNames(statement), /only named re-exports/)
})

test('properties, methods and inherited members are counted, but parameters are not', () => {
  const parent = 'export interface Parent<T> {\n  readonly one?: T\n}\n'
  const child = 'export interface Child<T extends U = U> extends Parent<T> {\n  two(\n    value: T,\n  ): void\n}\n'
  assert.deepEqual(membersOf(parent + child, 'Child'), ['one', 'two'])
  assert.throws(() => membersOf(child, 'Child'), /no interface Parent/)
})
