import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { isAlive, inspectFileLock, tryLock } from './process-lock.ts'

function lockFile(context: { after(work: () => void): void }): string {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-lock-'))
  context.after(() => rmSync(folder, { recursive: true }))
  return join(folder, 'some.lock')
}

test('a held lock reports its owner, and a released lock can be acquired', async (context) => {
  const file = lockFile(context)
  const first = await tryLock(file, 'run region-loss')
  assert.ok(first.taken)
  const second = await tryLock(file, 'up')
  assert.ok(!second.taken)
  assert.equal(second.holder.pid, process.pid)
  assert.equal(second.holder.doing, 'run region-loss')
  await first.lock.release()
  assert.equal(existsSync(file), false)
  const third = await tryLock(file, 'up')
  assert.ok(third.taken)
  await third.lock.release()
})

test('takes over the lock of a dead process', async (context) => {
  const file = lockFile(context)
  const dead = spawnSync(process.execPath, ['-e', '']).pid
  writeFileSync(file, JSON.stringify({ pid: dead, doing: 'run region-freeze', since: 'then' }))
  const attempt = await tryLock(file, 'up')
  assert.ok(attempt.taken)
  await attempt.lock.release()
})

test('a reused PID does not keep a stale lock alive', async (context) => {
  const file = lockFile(context)
  writeFileSync(file, JSON.stringify({ pid: process.pid, doing: 'up', since: 'then' }))
  const attempt = await tryLock(file, 'down')
  assert.ok(attempt.taken)
  await attempt.lock.release()
})

test('a truncated lock file does not block', async (context) => {
  const file = lockFile(context)
  writeFileSync(file, '{"pid":')
  const attempt = await tryLock(file, 'down')
  assert.ok(attempt.taken)
  await attempt.lock.release()
})

test('inspection distinguishes held, free and dead locks without acquiring them', async (context) => {
  const file = lockFile(context)
  assert.equal((await inspectFileLock(file)).state, 'free')
  assert.equal(existsSync(file), false)
  const first = await tryLock(file, 'run region-loss')
  assert.ok(first.taken)
  const status = await inspectFileLock(file)
  assert.deepEqual([status.state, status.holder?.pid], ['held', process.pid])
  await first.lock.release()
  assert.equal((await inspectFileLock(file)).state, 'free')
  const dead = spawnSync(process.execPath, ['-e', '']).pid
  writeFileSync(file, JSON.stringify({ pid: dead, doing: 'run region-freeze', since: 'then' }))
  for (let attempt = 0; attempt < 2; attempt += 1) {
    const lock = await inspectFileLock(file)
    assert.deepEqual([lock.state, lock.holder?.doing], ['dead', 'run region-freeze'])
  }
  const second = await tryLock(file, 'up')
  assert.ok(second.taken)
  await second.lock.release()
})

test('does not follow a symlink, and ignores an invalid PID', async (context) => {
  const file = lockFile(context)
  const precious = `${file}.precious`
  writeFileSync(precious, 'precious')
  symlinkSync(precious, file)
  await assert.rejects(tryLock(file, 'up'), /ELOOP/)
  assert.equal(readFileSync(precious, 'utf8'), 'precious')
  rmSync(file)
  for (const pid of [-1, 0, 1.5]) assert.equal(isAlive(pid), false)
  writeFileSync(file, JSON.stringify({ pid: -1, doing: 'up', since: 'then' }))
  assert.deepEqual(await inspectFileLock(file), { state: 'free', holder: null })
})

test('a process that has exited is not alive, even before its parent has reaped it', () => {
  const { pid } = spawn('sleep', ['60'])
  assert.ok(pid)
  assert.equal(isAlive(pid), true)
  process.kill(pid, 'SIGKILL')
  // Node reaps a child only in the event loop, which this synchronous wait blocks.
  const untilZombie = `until grep -q zombie /proc/${pid}/status; do sleep 0.01; done`
  assert.equal(spawnSync('sh', ['-c', untilZombie], { timeout: 30_000 }).status, 0)
  assert.equal(isAlive(pid), false)
})

test('fails immediately on a full disk and leaves no lock behind', async (context) => {
  const file = lockFile(context)
  const script = `import { tryLock } from '${new URL('process-lock.ts', import.meta.url).href}'
    await tryLock(process.argv[1], 'up').then(() => console.log('taken'), (error) => console.log(error.code))`
  // A file size limit of zero simulates a full disk without privileges.
  const argv = [
    '-c',
    `trap '' XFSZ; ulimit -f 0; exec "$@"`,
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    script,
  ]
  const { stdout } = spawnSync('/bin/sh', [...argv, file], { encoding: 'utf8' })
  assert.equal(stdout.trim(), 'EFBIG')
  assert.equal(existsSync(file), false)
})

const contender = `
import { closeSync, openSync, rmSync } from 'node:fs'
import { tryLock } from '${new URL('process-lock.ts', import.meta.url).href}'
const [file, rounds, dies] = process.argv.slice(1)
for (let round = 0; round < Number(rounds); round += 1) {
  let attempt = await tryLock(file, 'contend')
  while (!attempt.taken) attempt = await tryLock(file, 'contend')
  await using lock = attempt.lock
  closeSync(openSync(file + '.inside', 'wx'))
  await new Promise((resolve) => setImmediate(resolve))
  rmSync(file + '.inside')
  if (dies === 'yes' && round === Number(rounds) - 1) process.kill(process.pid, 'SIGKILL')
}
`

test('provides mutual exclusion even when owners are killed', async (context) => {
  const file = lockFile(context)
  const contend = async (dies: 'yes' | 'no'): Promise<unknown> => {
    const flags = ['--input-type=module', '-e', contender]
    const child = spawn(process.execPath, [...flags, file, '50', dies], { stdio: 'inherit' })
    return (await once(child, 'exit'))[dies === 'yes' ? 1 : 0]
  }
  const plan = [...Array.from({ length: 4 }, () => 'no' as const), ...Array.from({ length: 6 }, () => 'yes' as const)]
  assert.deepEqual(
    await Promise.all(plan.map(contend)),
    plan.map((dies) => (dies === 'yes' ? 'SIGKILL' : 0)),
  )
})
