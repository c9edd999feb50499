import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, linkSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { readSourceFile } from '#plan/files/source-file.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import type { Definition } from '#compose/load/definition.ts'
import { checkComment, foundComment } from '#compose/search/edit-topology.ts'
import { requireNoSecrets, saveWorkload } from './save.ts'

const draft = {
  setup: [],
  ofWrite: [],
  obtainsNumber: false,
  workload: { write: { post: 'http://app/notes', form: { title: '{key}', pin: '${APP_PASSWORD}' } } },
  variables: { APP_PASSWORD: 'hunter 2$' },
  secrets: ['hunter 2$'],
  unexplained: [],
}

function createProject(context: TestContext, files: Record<string, string>, ...gitCommands: string[][]): string {
  const folder = writeProject(context, { 'firedrill.yaml': 'compose: compose.yaml\n', ...files })
  for (const words of gitCommands) execFileSync('git', ['-C', folder, ...words])
  return folder
}

async function saveIn(folder: string) {
  const file = await readSourceFile(join(folder, 'firedrill.yaml'))
  const definition = { file, settings: { compose: [join(folder, 'compose.yaml')] } } as unknown as Definition
  const { notes } = await saveWorkload(
    definition,
    { draft, reached: {}, tables: { direct: [], late: [] }, dropped: [] },
    new Map(),
    'firedrill-setup.yaml',
  )
  return { folder, notes: notes.join('\n'), read: (name: string) => readFileSync(join(folder, name), 'utf8') }
}

const save = (...project: Parameters<typeof createProject>) => saveIn(createProject(...project))

test('a workload that firedrill found is replaced, and the other comments stay', async (context) => {
  const found = `${foundComment}\n${checkComment}\nworkload:\n  requests:\n    home: { get: http://app/ } # reaches db\n`
  const { read } = await save(context, {
    'firedrill.yaml': `# Ours.\ncompose: compose.yaml # main\n\n${found}\n# Nightly.\ndrills: {}\n`,
  })
  assert.equal(
    read('firedrill.yaml').replace(/^# "firedrill record".*\n/m, ''),
    `# Ours.
compose: compose.yaml # main

workload:
  write:
    post: http://app/notes
    form: { title: '{key}', pin: '\${APP_PASSWORD}' }

# Nightly.
drills: {}
`,
  )
})

test("the user's comments in the old workload survive", async (context) => {
  const old = 'workload:\n  # Slow.\n  check: { get: http://app/ } # See the wiki.\n'
  const { read } = await save(context, { 'firedrill.yaml': `compose: compose.yaml\n${old}` })
  assert.match(read('firedrill.yaml'), /# Slow\.\n#.*# See the wiki\./)
})

test('a password goes into a private .env file, which Git then ignores', async (context) => {
  const { folder, read } = await save(context, {}, ['init', '-q'])
  assert.deepEqual([read('.env'), read('.gitignore')], ["APP_PASSWORD='hunter 2$'\n", '/.env\n'])
  assert.equal(statSync(join(folder, '.env')).mode & 0o077, 0)
})

test('a password is not added to a .env file that Git tracks', async (context) => {
  const { notes, read } = await save(context, { '.env': 'TAG=1' }, ['init', '-q'], ['add', '.env'])
  assert.equal(read('.env'), 'TAG=1')
  assert.match(notes, /Export APP_PASSWORD/)
})

const waysToTrackedFile: Readonly<Record<string, (path: (name: string) => string) => void>> = {
  'a link': (path) => symlinkSync('envs/dev.env', path('.env')),
  'a hard link': (path) => linkSync(path('envs/dev.env'), path('.env')),
  'a dangling link through a linked folder'(path) {
    symlinkSync('envs/local', path('current'))
    symlinkSync('current/../dev.env', path('.env'))
    rmSync(path('envs/dev.env'))
  },
  'a repository that Git cannot read'(path) {
    symlinkSync('envs/dev.env', path('.env'))
    writeFileSync(path('.git/index'), 'damaged')
  },
}

for (const [way, prepare] of Object.entries(waysToTrackedFile))
  test(`a password does not reach a tracked file by way of ${way}`, async (context) => {
    const files = { 'envs/dev.env': '', 'envs/local/notes': '', '.gitignore': '.env\n' }
    const folder = createProject(context, files, ['init', '-q'], ['add', '.'])
    prepare((name) => join(folder, name))
    const { notes, read } = await saveIn(folder)
    assert.match(notes, /Export APP_PASSWORD.*Git/)
    assert.ok(!existsSync(join(folder, 'envs/dev.env')) || read('envs/dev.env') === '')
  })

test('Git ignores the new file to which .env links', async (context) => {
  const folder = createProject(context, { 'envs/notes': '', '.gitignore': '.env\n' }, ['init', '-q'])
  symlinkSync('envs/dev.env', join(folder, '.env'))
  const { read } = await saveIn(folder)
  assert.deepEqual([read('envs/dev.env'), read('envs/.gitignore')], ["APP_PASSWORD='hunter 2$'\n", '/dev.env\n'])
})

test('a secret in an unexpected place prevents saving', () => {
  const recording = { exchanges: [], marker: '', editMarker: '', scripts: [], typedPasswords: [], hasWebSocket: false }
  const workload = { write: { post: 'http://app/?next=hunter%202%24' } }
  assert.throws(() => requireNoSecrets({ ...draft, workload }, recording), /nothing was saved/)
})
