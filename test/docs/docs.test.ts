// Checks the documentation against the code: commands, links, YAML examples and generated pages.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { type Command, CommanderError } from 'commander'
import { Ajv } from 'ajv'
import GithubSlugger from 'github-slugger'
import { parse } from 'shell-quote'
import { parse as parseYaml } from 'yaml'
import { createProgram } from '#cli/program.ts'
import { clientLibrary } from '#schema/journal/client-library.ts'
import { topologySchema } from '#compose/load/topology-schema.ts'
import { stackOf } from '#extensions/registry.ts'
import { checkout } from '#world/host/checkout.ts'
import topologyFileSchema from '../../docs/reference/firedrill.schema.json' with { type: 'json' }
import runbookSchema from '../../runbooks/runbook.schema.json' with { type: 'json' }
import { applyDiff, codeBlocks, missingLines, stepsOf } from './guide.ts'
import { referencePages } from './reference-pages.ts'

const pages = globSync(
  ['*.md', '{docs,contributing,examples,src,shipped-stacks}/**/*.md', 'src/compose/init/templates/*.yml'],
  {
    cwd: checkout,
  },
)
const read = (file: string): string => readFileSync(join(checkout, file), 'utf8')
const userPages = pages.filter((page) => page.startsWith('docs/'))
const codeBlock = /^ *```[^]*?^ *```/gm
const codeSpan = /`([^`]+)`/g

/** Returns the arguments of each firedrill command in the code blocks and code spans of a Markdown text. */
function commandsIn(text: string): readonly string[] {
  const blocks = text.match(codeBlock) ?? []
  const spans = [...text.replaceAll(codeBlock, '').matchAll(codeSpan)].map(([, span = '']) =>
    span.replaceAll('\n', ' '),
  )
  const code = [...blocks, ...spans].join('\n').replaceAll('\\\n', ' ')
  return [...code.matchAll(/(?:^ *(?:\$ )?|run: |&& |\.\/)firedrill (.+?)(?= {2}|$)/gm)].map(([, line = '']) => line)
}

/** Disables actions and output, and accepts placeholders such as `N` or `REGION` as option values. */
function makeParseOnly(command: Command): void {
  command.configureOutput({ outputError: () => {}, writeOut: () => {}, writeErr: () => {} })
  if (command.parent !== null) command.action(() => {})
  for (const option of command.options) {
    const parseValue = option.parseArg?.bind(option)
    if (parseValue !== undefined)
      option.argParser((value, previous) => (/^[A-Z][A-Z=_-]*$/.test(value) ? value : parseValue(value, previous)))
  }
  command.commands.forEach(makeParseOnly)
}

async function commandProblems(text: string): Promise<readonly string[]> {
  const problems: string[] = []
  for (const line of commandsIn(text)) {
    const tokens = parse(line, () => 'VALUE').map((token) =>
      typeof token === 'object' && 'pattern' in token ? token.pattern : token,
    )
    const end = tokens.findIndex((token) => typeof token !== 'string')
    const argv = (end === -1 ? tokens : tokens.slice(0, end)) as string[]
    const program = await createProgram(argv[0])
    makeParseOnly(program)
    await program.parseAsync(argv, { from: 'user' }).catch((error: unknown) => {
      // Prose may name a command without its required arguments.
      const isName = error instanceof CommanderError && argv.length === 1 && error.code.includes('missing')
      const isHelp = error instanceof CommanderError && error.exitCode === 0
      if (!isName && !isHelp) problems.push(`${line}: ${String(error)}`)
    })
  }
  return problems
}

function anchorsIn(file: string): readonly string[] {
  const slugger = new GithubSlugger()
  return [
    ...read(file)
      .replaceAll(codeBlock, '')
      .matchAll(/^#+ (.+)/gm),
  ].map(([, title = '']) => slugger.slug(title))
}

/** External links are not fetched. */
function brokenLinks(page: string, text: string): readonly string[] {
  const prose = text.replaceAll(codeBlock, '').replaceAll(codeSpan, '')
  const links = [...prose.matchAll(/(?:\]\(|(?:src|srcset|href)=")(?!https?:)([^)"]+)/g)].map(([, link = '']) => link)
  return links.filter((link) => {
    const [path = '', anchor] = link.split('#')
    const file = path === '' ? page : join(dirname(page), path)
    return !existsSync(join(checkout, file)) || (anchor !== undefined && !anchorsIn(file).includes(anchor))
  })
}

const isRunbook = new Ajv({ strict: false, allErrors: true }).compile(runbookSchema)
const isTopology = new Ajv({ strict: false }).compile(topologyFileSchema)

/** Completes an excerpt of a runbook or a topology, and checks it against its schema. */
function yamlProblem(text: string): string | null {
  const value = parseYaml(text) as Record<string, unknown> | unknown[]
  // GitHub workflows.
  if (/\buses:/.test(text)) return null
  const excerpt: Record<string, unknown> = Array.isArray(value) ? { method: value } : value
  if (Object.keys(excerpt).some((key) => ['method', 'cases', 'failover', 'load', 'abort-when'].includes(key)))
    return isRunbook({ title: 'A drill', load: { rate: '50/s' }, method: [{ hold: '5s' }], ...excerpt })
      ? null
      : JSON.stringify(isRunbook.errors)
  if ('recognize' in excerpt) return clientLibrary.safeParse(excerpt).error?.message ?? null
  // Experiment files, which experiments-results.test.ts checks.
  if ('tables' in excerpt) return null
  const { external } = excerpt
  if (external !== undefined && !isTopology(excerpt)) return JSON.stringify(isTopology.errors)
  if (external !== undefined)
    return stackOf({ stack: 'external' }).fileSchema!.safeParse({ ...excerpt, external: '' }).error?.message ?? null
  const topology = { compose: 'compose.yaml', workload: 'redis://db', ...excerpt }
  if (!isTopology(topology)) return JSON.stringify(isTopology.errors)
  return topologySchema(topology).safeParse(topology).error?.message ?? null
}

void test('the generated references are current (regenerate with `npm run docs`)', async (context) => {
  for (const [name, text] of Object.entries(await referencePages()))
    context.assert.fileSnapshot(text, join(checkout, 'docs', 'reference', name), { serializers: [String] })
})

void test('the parser accepts every documented command', async () => {
  const problems: string[] = []
  for (const page of pages) {
    const text = page.endsWith('.md') ? read(page) : `\`\`\`\n${read(page)}\`\`\``
    problems.push(...(await commandProblems(text)).map((problem) => `${page}: ${problem}`))
  }
  assert.deepEqual(problems, [])
})

void test("the parser accepts every command in a runbook's advice", async () => {
  const files = globSync('{runbooks,examples/*/runbooks}/**/*.yaml', { cwd: checkout })
  const texts = files.flatMap((file) => Object.values((parseYaml(read(file)) as { advice?: object }).advice ?? {}))
  const advice = texts.flat().join('\n')
  assert.ok(commandsIn(advice).length > 10)
  assert.deepEqual(await commandProblems(advice), [])
})

void test('every command that a message or a comment suggests exists', async () => {
  const program = await createProgram()
  const exists = (name: string, next = ''): boolean => {
    const command = program.commands.find((known) => known.name() === name)
    if (command === undefined) return false
    if (next.startsWith('--')) return next === '--help' || command.options.some(({ long }) => long === next)
    // A command that only groups others has no options.
    if (next === '' && command.options.length > 0) return true
    return command.commands.length === 0 || command.commands.some((known) => known.name() === next)
  }
  const exclude = ['node_modules', 'drills', 'dist', '**/*.test.ts']
  const hints = globSync('**/{*.ts,*.tsx,*.yaml,*.yml,Dockerfile}', { cwd: checkout, exclude }).flatMap((file) =>
    [...read(file).matchAll(/(?:\.\/firedrill|\$\{firedrill\}) ([a-z][\w-]+)(?: ([\w-]+))?/g)].map(
      ([, name = '', next]) => ({
        file,
        name,
        next,
      }),
    ),
  )
  assert.ok(hints.length > 50)
  assert.deepEqual(
    hints.filter(({ name, next }) => !exists(name, next)),
    [],
  )
})

void test('every link leads to an existing file and heading', () => {
  assert.deepEqual(
    pages.flatMap((page) => brokenLinks(page, read(page)).map((link) => `${page}: ${link}`)),
    [],
  )
})

void test('planted errors in commands and links are found', async () => {
  const commands =
    '`./firedrill failover --planned`, `firedrill explode`\n```sh\nfiredrill validate --schema maybe\nfiredrill down\n```'
  assert.equal((await commandProblems(commands)).length, 3)
  assert.deepEqual(brokenLinks('README.md', '[a](none.md) [b](HACKING.md#none) [c](#firedrill)'), [
    'none.md',
    'HACKING.md#none',
  ])
})

void test('the shipped pages link to no page for contributors', () => {
  const shipped = pages.filter((page) => /^(docs|examples)\//.test(page))
  assert.deepEqual(
    shipped.filter((page) => /\]\((\.\.\/)+(contributing\/|HACKING|ARCHITECTURE)/.test(read(page))),
    [],
  )
})

for (const folder of ['docs', 'contributing'])
  void test(`the index of ${folder} lists every page`, () => {
    const files = globSync('**/*.md', { cwd: join(checkout, folder), exclude: ['README.md'] })
    assert.deepEqual(
      files.filter((file) => !read(`${folder}/README.md`).includes(`(${file})`)),
      [],
    )
  })

for (const [page, maxWords] of Object.entries({ 'verdicts.md': 1000, 'limits.md': 1200 }))
  void test(`${page} has at most ${maxWords} words, because details belong in the reference`, () => {
    const wordCount = read(`docs/explanation/${page}`).trim().split(/\s+/).length
    assert.ok(wordCount <= maxWords, `it has ${wordCount} words`)
  })

void test('every YAML example matches its schema', () => {
  const examples = userPages.flatMap((page) => codeBlocks(read(page)).filter(({ language }) => language === 'yaml'))
  assert.ok(examples.length > 20)
  assert.deepEqual(
    examples.flatMap(({ text }) => (yamlProblem(text) === null ? [] : `${text}${yamlProblem(text)}`)),
    [],
  )
  for (const planted of [
    '- hodl: 5s',
    'load: { rate: fast }',
    'job: [a]',
    'workload: { write: {} }',
    '{ external: x, rate: 1 }',
  ])
    assert.notEqual(yamlProblem(planted), null, planted)
})

void test('the reference mentions every key of a topology', () => {
  const page = read('docs/reference/compose-stacks.md')
  assert.deepEqual(
    Object.keys(topologySchema('').shape).filter((key) => !page.includes(`\`${key}\``)),
    [],
  )
})

void test("the tutorial's change is the fix of the example app", () => {
  const diff = stepsOf(read('docs/tutorial.md')).find((step) => step.kind === 'diff')
  assert.equal(diff?.kind, 'diff')
  assert.equal(
    applyDiff(read('examples/apps/node-postgres/pool.cjs'), diff.text),
    read('examples/apps/node-postgres/fixed/pool.cjs'),
  )
})

void test("a guide's output may differ only in its times, nonzero losses and omissions", () => {
  const printed = 'FAIL  Lose a region (seed 1)\n  RPO   3 lost, 709 ms'
  assert.deepEqual(missingLines(['FAIL Lose a region …', 'RPO 17 lost, 1.20 s'], printed), [])
  assert.deepEqual(missingLines(['RPO 17 lost, in all'], '  RPO   3 lost,\n          in all\n  RTO 1 s'), [])
  const wrong = ['PASS …', 'FAIL Lose a region', 'RPO 0 lost…']
  assert.deepEqual(missingLines(wrong, printed), wrong)
})
