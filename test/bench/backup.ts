// The time of a case at rest on a large real backup, next to that of the team's own backup and two restores.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { journal } from '#test/fixtures/journal-schema.ts'
import { cliEntryPoint } from '#test/rigs/firedrill.ts'
import { run } from '#test/rigs/run-program.ts'
import { testWorldName } from '#test/rigs/world-name.ts'
import { sum } from '#util/distribution.ts'
import { EnvironmentError } from '#util/errors.ts'
import { checkout } from '#world/host/checkout.ts'

const rowCount = 2_000_000
const rowBytes = 1000
const rowsPerWrite = 10_000
const fileCount = 100_000
const fileBytes = 2000
const maxTimeRatio = 2
const maxMemoryMb = 1000
const within = '30m'

const plan = {
  backup: [
    { exec: { in: 'db', command: 'pg_dump -U notes notes >/backups/notes.sql', within } },
    { exec: { in: 'app', command: 'tar -C /tmp -cf /backups/files.tar attachments', within } },
  ],
  failover: [
    { fence: 'a' },
    { start: { services: ['db-b'] } },
    { exec: { in: 'db-b', command: 'psql -U notes -v ON_ERROR_STOP=1 -qf /backups/notes.sql', within } },
    { exec: { in: 'app-b', command: 'tar -C /tmp -xf /backups/files.tar --no-overwrite-dir', within } },
    { start: { services: ['assets-b', 'app-b'] } },
    { drain: 'a' },
  ],
}

function writeDump(file: string): void {
  const schema = "CREATE TABLE notes (key text PRIMARY KEY); INSERT INTO notes VALUES ('welcome');"
  writeFileSync(file, `${schema}\nCREATE TABLE documents (id int, body text);\nCOPY documents FROM stdin;\n`)
  for (let first = 0; first < rowCount; first += rowsPerWrite) {
    const rows = Array.from({ length: rowsPerWrite }, (_, index) => [first + index, randomBytes(rowBytes / 2)] as const)
    appendFileSync(file, rows.map(([id, body]) => `${id}\t${body.toString('hex')}\n`).join(''))
  }
  appendFileSync(file, '\\.\nALTER TABLE documents ADD PRIMARY KEY (id);\n')
}

async function writeArchive(file: string): Promise<void> {
  using files = mkdtempDisposableSync(join(tmpdir(), 'firedrill-bench-'))
  const folder = join(files.path, 'attachments')
  mkdirSync(folder)
  writeFileSync(join(folder, 'welcome'), 'The text of welcome')
  for (let index = 1; index < fileCount; index += 1) writeFileSync(join(folder, `${index}`), randomBytes(fileBytes))
  await run('tar', '-C', files.path, '-cf', file, 'attachments')
}

/** Gives the example a volume for its files, and the team's own backup. */
function prepareApp(folder: string): void {
  function replace(source: string, target: string, text: RegExp, replacement: string): void {
    writeFileSync(join(folder, target), readFileSync(join(folder, source), 'utf8').replace(text, replacement))
  }
  replace(
    'compose.yaml',
    'compose.yaml',
    /'static:\/static:ro'\]/,
    "'static:/static:ro', /tmp/attachments]\n    user: root",
  )
  const secondRegion = 'second-region: { pattern: backup, backups: /backups, account: {} }\n'
  replace('topology.yaml', 'firedrill.yaml', /^second-region:.*/ms, secondRegion)
  writeFileSync(join(folder, 'recovery-plan.yaml'), stringify(plan))
}

/** Returns the peak of the process's memory. */
async function runFiredrill(cwd: string, ...words: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, [cliEntryPoint, ...words], { cwd, stdio: ['ignore', 'inherit', 'inherit'] })
  let peakMb = 0
  using _timer = setInterval(() => {
    const [, kilobytes = 0] = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? []
    peakMb = Math.max(peakMb, Number(kilobytes) / 1000)
  }, 200)
  const [exitCode] = await once(child, 'exit')
  if (exitCode !== 0) throw new EnvironmentError(`firedrill ${words[0]} ended with exit code ${exitCode}`)
  return peakMb
}

export async function benchBackup(): Promise<void> {
  using copy = mkdtempDisposableSync(join(tmpdir(), 'firedrill-bench-'))
  cpSync(join(checkout, 'examples'), copy.path, { recursive: true })
  const [folder, backup] = [join(copy.path, 'apps/attachments'), join(copy.path, 'backup')]
  prepareApp(folder)
  mkdirSync(backup)
  writeDump(join(backup, 'notes.sql'))
  await writeArchive(join(backup, 'files.tar'))

  const world = ['--world', testWorldName('bench')]
  await using _world = { [Symbol.asyncDispose]: async () => void (await runFiredrill(folder, 'down', ...world)) }
  const beganMs = performance.now()
  const options = ['--from-backup', backup, '--case', 'at-rest', '--no-dashboard', '--verbose', ...world]
  const peakMb = await runFiredrill(folder, 'run', 'region-loss', ...options)
  const seconds = (performance.now() - beganMs) / 1000
  const results = journal.parse(JSON.parse(readFileSync(join(folder, 'drills/latest/journal.json'), 'utf8'))).backup!
  const steps = [...results.real!.steps, ...results.taken!.steps, ...results.restore!]
  const ownSeconds = sum(steps.map(({ ms }) => ms)) / 1000
  console.log(`elapsed s, drill / backup and two restores  ${seconds.toFixed(1)} / ${ownSeconds.toFixed(1)} = ${(seconds / ownSeconds).toFixed(2)}
peak MB                                     ${peakMb.toFixed(0)}`)
  if (seconds > maxTimeRatio * ownSeconds || peakMb > maxMemoryMb)
    throw new EnvironmentError(`the drill took more than ${maxTimeRatio} times as long, or more than ${maxMemoryMb} MB`)
}
