// Checks the documentation against the code: commands, links, example runbooks and generated pages.
import '#cli/stacks.ts'
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { type Command, CommanderError } from 'commander'
import GithubSlugger from 'github-slugger'
import { parse } from 'shell-quote'
import { createProgram } from '#cli/program.ts'
import { loadRunbook } from '#harness/runbook/validate.ts'
import { checkout } from '#world/host/checkout.ts'
import { referencePages } from './reference-pages.ts'
import { withResultTables } from './result-tables.ts'

const pages = globSync(['*.md', '{docs,runbooks,examples}/**/*.md', 'cli/init/templates/*.yml'], { cwd: checkout })
const read = (file: string): string => readFileSync(join(checkout, file), 'utf8')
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
  command.configureOutput({ writeOut: () => {}, writeErr: () => {} })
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

void test('the generated references are current (regenerate with `npm run docs`)', async (context) => {
  for (const [name, text] of Object.entries(await referencePages()))
    context.assert.fileSnapshot(text, join(checkout, 'docs', 'reference', name), { serializers: [String] })
})

void test('the published tables match the stored results (regenerate with `npm run docs`)', async (context) => {
  for (const page of ['README.md', 'docs/benchmarks.md'])
    context.assert.fileSnapshot(await withResultTables(read(page)), join(checkout, page), { serializers: [String] })
})

void test('the parser accepts every documented command', async () => {
  const problems: string[] = []
  for (const page of pages) {
    const text = page.endsWith('.md') ? read(page) : `\`\`\`\n${read(page)}\`\`\``
    problems.push(...(await commandProblems(text)).map((problem) => `${page}: ${problem}`))
  }
  assert.deepEqual(problems, [])
})

void test('every command that a message or a comment suggests exists', async () => {
  const program = await createProgram()
  const exists = (name: string, next = ''): boolean => {
    const command = program.commands.find((known) => known.name() === name)
    if (command === undefined) return false
    if (next.startsWith('--')) return next === '--help' || command.options.some(({ long }) => long === next)
    return command.commands.length === 0 || command.commands.some((known) => known.name() === next)
  }
  const exclude = ['node_modules', 'drills', 'dist', '**/*.test.ts']
  const hints = globSync('**/{*.ts,*.yaml,*.yml,Dockerfile}', { cwd: checkout, exclude }).flatMap((file) =>
    [...read(file).matchAll(/\.\/firedrill ([a-z][\w-]+)(?: ([\w-]+))?/g)].map(([, name = '', next]) => ({
      file,
      name,
      next,
    })),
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
    '`./firedrill failover --planned`, `firedrill explode`\n```sh\nfiredrill run x --steering maybe\nfiredrill down\n```'
  assert.equal((await commandProblems(commands)).length, 3)
  assert.deepEqual(brokenLinks('README.md', '[a](none.md) [b](HACKING.md#none) [c](#firedrill)'), [
    'none.md',
    'HACKING.md#none',
  ])
})

void test('the index lists every page', () => {
  const files = globSync('**/*.md', { cwd: join(checkout, 'docs'), exclude: ['decisions', 'README.md'] })
  assert.deepEqual(
    files.filter((file) => !read('docs/README.md').includes(`(${file})`)),
    [],
  )
})

void test('the README and the tutorial quote valid example runbooks', async () => {
  for (const [page, example] of [
    ['README.md', 'examples/lose-the-primary.yaml'],
    ['docs/learn/lose-a-region.md', 'examples/slow-replication.yaml'],
  ] as const) {
    assert.ok(read(page).includes(read(example)), `${page} differs from ${example}`)
    await loadRunbook(join(checkout, example), { set: [], canApprove: false })
  }
})

void test('the README and the tutorial quote the fix of the example app', () => {
  const broken = read('examples/apps/node-postgres/pool.cjs').split('\n')
  const fixed = read('examples/apps/node-postgres/fixed/pool.cjs').split('\n')
  const added = fixed.filter((line) => !broken.includes(line)).map((line) => `+${line}`)
  assert.equal(added.length, 2)
  for (const page of ['README.md', 'docs/tutorial.md']) assert.ok(read(page).includes(added.join('\n')), page)
})

void test('the README has at most 900 words', () => {
  assert.ok(read('README.md').split(/\s+/).length <= 900)
})
