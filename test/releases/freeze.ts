// Saves real files of every stored format with one release of firedrill (contributing/stored-formats.md).
// Usage: node test/releases/freeze.ts CHECKOUT [SCENARIO...]
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { cpSync, globSync, mkdirSync, realpathSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'
import { runProcess } from '#util/child-process.ts'
import { tryReadFile } from '#util/files.ts'
import { checkout } from '#world/host/checkout.ts'
import { startPostgresPair } from '../rigs/postgres-pair.ts'
import { run } from '../rigs/run-program.ts'
import { startWatch } from '../rigs/watch-process.ts'

const [statedCheckout = checkout, ...selected] = process.argv.slice(2)
const release = realpathSync(statedCheckout)
const cli = [process.execPath, join(release, 'src/cli/main.ts')] as const
/** The stored files name this folder, and checksums forbid editing them afterwards. */
const root = '/tmp/firedrill-release'
const project = join(root, 'project')
const password = 'frozen-Secret7'
const environment = {
  ...process.env,
  // With its launcher on the PATH, firedrill does not record the path of its checkout.
  PATH: [join(root, 'bin'), process.env['PATH']].join(delimiter),
  DB_PASSWORD: password,
}
/** Keeps the ledgers in the project, apart from those of the user. */
const withOwnLedgers = { ...environment, XDG_STATE_HOME: join(project, 'state') }

async function firedrill(command: string, variables: NodeJS.ProcessEnv = environment): Promise<void> {
  const { stdout, stderr } = await runProcess([...cli, ...command.split(' ')], { cwd: project, environment: variables })
  console.log(`$ firedrill ${command}\n${stderr}${stdout}`)
}

function copyApp(app: string): void {
  cpSync(join(release, app), project, { recursive: true })
  cpSync(join(release, 'examples/apps/postgres'), join(root, 'postgres'), { recursive: true })
}

async function inWorld(app: string, command: string): Promise<void> {
  copyApp(app)
  await firedrill(`${command} --topology topology.yaml --world frozen`)
  await firedrill('down --world frozen')
}

const notesApp = 'examples/apps/node-postgres'

/** The visit is saved in the release's state folder, under a name that depends on the topology's path. */
async function recordVisit(): Promise<void> {
  const visits = join(release, '.firedrill/visits')
  const startMs = Date.now()
  const script = `await fetch(process.env.FIREDRILL_URL + '/notes/k7frozen2x9qz4ab', { method: 'PUT' })`
  writeFileSync(join(project, 'visit.mjs'), script)
  const record = 'record --yes --marker k7frozen2x9qz4ab --topology topology.yaml --world frozen'
  copyApp(notesApp)
  await firedrill(`${record} -- ${process.execPath} visit.mjs`)
  await removeWorld()
  const saved = globSync(join(visits, '*.ndjson')).find((file) => statSync(file).mtimeMs > startMs)
  cpSync(saved ?? assert.fail('no visit was saved'), join(project, 'visit.ndjson'))
}

async function killWatch(): Promise<void> {
  await using pair = await startPostgresPair()
  const url = `postgres://app:${pair.password}@localhost:${pair.portOf('primary')}/app?sslmode=require`
  using watch = startWatch([...cli, 'watch', url, '--yes'], { cwd: project, env: withOwnLedgers })
  await watch.untilAcked(60)
  await watch.untilComplete()
  watch.child.kill('SIGKILL')
  await watch.exitCode
  const dump = await pair.run('pg_dump --inserts app')
  writeFileSync(join(project, 'database.sql'), `${dump}\n`)
}

/** The heal fails until the file `repaired` exists. */
async function failToHeal(): Promise<void> {
  await using server = createServer((_request, response) => response.end())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const fault = { id: 'outage', kind: 'command', inject: 'true', heal: 'test -f repaired' }
  const method = [{ hold: '2s' }, { fault }, { hold: '1s' }, { heal: 'outage' }]
  writeFileSync(join(project, 'topology.yaml'), `external: http://127.0.0.1:${port}/\n`)
  writeFileSync(join(project, 'day.yaml'), JSON.stringify({ title: 'Game day', load: { rate: '10/s' }, method }))
  await firedrill('run day.yaml --topology topology.yaml --allow-exec --yes --no-dashboard', withOwnLedgers)
  server.closeAllConnections()
}

/** A name begins with that of the feature that it needs, so that `remove-feature` deletes its archive. */
const scenarios: Readonly<Record<string, () => Promise<void>>> = {
  'real-environment-watch': killWatch,
  'real-environment-unhealed': failToHeal,
  'app-failover-cases': () => inWorld(notesApp, 'run database-failover --case reset --case crash'),
  'experiments-baseline': () => inWorld(notesApp, 'run region-loss --runs 1'),
  'map-baseline': () => inWorld('test/fixtures/mapped-app', 'map --case app-prices-reset --save'),
  'recorder-visit': recordVisit,
  'second-region-backup': () => inWorld('examples/apps/diary', 'run region-loss'),
  'reference-drill': () => firedrill('run region-loss --rate 10 --world frozen --no-dashboard').then(removeWorld),
}

const removeWorld = (): Promise<void> => firedrill('down --world frozen')

/** Reports are left out because they can be regenerated, and locks because they name a process. */
const omitted = ['**/*.html', '**/report.md', '**/junit.xml', '**/*.lock']

async function archive(file: string): Promise<void> {
  for (const name of globSync(omitted, { cwd: project })) rmSync(join(project, name))
  for (const name of globSync('**', { cwd: project }))
    for (const text of [release, checkout, `${homedir()}/`, password])
      assert.ok(!tryReadFile(join(project, name))?.includes(text), `${name} contains ${text}`)
  await run('tar', '--create', '--gzip', '--numeric-owner', '--file', file, '--directory', project, '.')
}

const commit = await run('git', '-C', release, 'rev-parse', '--short=8', 'HEAD')
const destination = join(import.meta.dirname, commit.slice(0, 8))
mkdirSync(destination, { recursive: true })
for (const name of selected.length > 0 ? selected : Object.keys(scenarios)) {
  rmSync(root, { recursive: true, force: true })
  for (const folder of [project, join(root, 'bin')]) mkdirSync(folder, { recursive: true })
  symlinkSync(join(release, 'firedrill'), join(root, 'bin/firedrill'))
  await scenarios[name]!()
  await archive(join(destination, `${name}.tar.gz`))
}
rmSync(root, { recursive: true })
