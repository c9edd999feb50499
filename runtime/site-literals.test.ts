// A world is data: no code names a site of the usual world. The type `Region` finds a bare 'a'; this finds the names inside of texts and
// scripts, which no type sees.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { areasOf, sitesOf, standardLayout } from '#protocol/layout.ts'
import { areaHosts, regionHosts } from '#protocol/sites.ts'

const checkout = join(import.meta.dirname, '..')
const folders =
  'chaos,cli,drill,lab,measure,observe,orchestrator,protocol,report,runbook,runtime,services,simulation,world'
/** The usual topology itself, and what is written for it as a runbook is. */
const forUsualWorld = ['protocol/layout.ts', 'chaos/fault-examples.ts', 'cli/starter-files.ts']

const anyOf = (words: readonly string[]): string => `(?:${words.join('|')})`
const site = anyOf(sitesOf(standardLayout))
const host = anyOf(Object.keys({ ...regionHosts, ...areaHosts }))
const inRow = (names: readonly string[]): string => `\\b${names.join(`['"]?[, |]*['"]?`)}\\b`
const literals = [
  `(?<![\\w.])${host}[.-]${site}(?![\\w(-])`,
  `['\`]region ${site}['\`]`,
  `(?:parse\\(|(?:region|site|home|area) ?(?::|=+|!==) ?)['"]${site}['"]`,
  `'${site}' as `,
  `FIREDRILL_(?:NET|ROLE)_${site.toUpperCase()}\\b`,
  `['"[ ]${inRow(standardLayout.regions)}['"\\];]`,
  inRow(areasOf(standardLayout)),
].map((each) => new RegExp(each))

/** Lines that name a site. Comments may, and so may an example in a message: `such as app.a`, a command, or in double quotes inside of a text. */
function literalsIn(file: string, text: string): readonly string[] {
  return text.split('\n').flatMap((line, index) => {
    if (/^\s*(\/\/|\/?\*|#)/.test(line) || /such as|\.\/firedrill /.test(line)) return []
    const code = file.endsWith('.ts') ? line.replaceAll(/"[^"]*"/g, '') : line
    return literals.some((each) => each.test(code)) ? [`${file}:${index + 1}: ${line.trim()}`] : []
  })
}

void test('no code outside of the usual topology names one of its sites', () => {
  const exclude = ['**/*.test.ts', '**/node_modules/**', '**/planted-by-a-test/**', ...forUsualWorld]
  const files = globSync(`{${folders}}/**/*.{ts,sh}`, { cwd: checkout, exclude })
  assert.ok(files.length > 300, `expected the whole product, saw ${files.length} files`)
  assert.deepEqual(
    files.flatMap((file) => literalsIn(file, readFileSync(join(checkout, file), 'utf8'))),
    [],
  )
})

const planted = [
  ['one.ts', "await gateway.control('controller.a', call)"],
  ['one.ts', 'const url = `http://glb.na:${port}`'],
  ['one.ts', "const home = regionName.parse('b')"],
  ['one.ts', "const home = 'b' as Region"],
  ['one.ts', "if (region === 'c') return"],
  ['one.ts', "const fault = { target: 'region a' }"],
  ['one.ts', "for (const each of ['a', 'b', 'c']) start(each)"],
  ['one.ts', 'const server = /^writes_[abc]$/'],
  ['one.sh', 'for region in a b c; do'],
  ['one.sh', 'echo "server one postgres.b:5432"'],
  ['one.sh', 'net=$FIREDRILL_NET_A'],
] as const

void test('each planted name is found', () => {
  assert.deepEqual(
    planted.filter(([file, line]) => literalsIn(file, line).length === 0),
    [],
  )
})
