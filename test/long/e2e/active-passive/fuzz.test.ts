// A fuzz session: the first run passes, Ctrl-C during the second heals its faults, and the world is left unchanged.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { readJournal } from '#harness/report/past-drill.ts'
import { checkout } from '#world/host/checkout.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { findWorldLeftovers } from '#test/rigs/left-in-world.ts'
import { releaseSharedWorld, sharedWorldName, acquireSharedWorld } from '#test/rigs/take-world.ts'

/** With this seed, run 1 is short, and run 2 starts by freezing a region, which Ctrl-C must heal. */
const seed = '500'
let world: DockerWorld

before(async () => {
  world = await acquireSharedWorld()
})
after(async () => {
  await releaseSharedWorld()
  await rm(join(checkout, '.firedrill', 'fuzz', sharedWorldName), { recursive: true, force: true })
})

void test('a random drill passes, Ctrl-C heals the next one, and an existing world is left up', async () => {
  const argv = ['fuzz', '--world', sharedWorldName, '--seed', seed, '--runs', '3', '--rate', '20', '--verbose']
  const child = spawn(process.execPath, [join(checkout, 'src/cli', 'main.ts'), ...argv], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const ended = once(child, 'close') as Promise<[number | null]>
  const lines: string[] = []
  let passed = false
  let interrupted = false
  for (const stream of [child.stdout, child.stderr])
    createInterface({ input: stream }).on('line', (line) => {
      lines.push(line)
      passed ||= line.startsWith('run 1: ')
      // Signal only once, although more fault lines may follow. A second SIGINT would exit without healing.
      if (passed && !interrupted && line.startsWith('• Fault: ')) interrupted = child.kill('SIGINT')
    })
  const [exitCode] = await ended
  const output = lines.join('\n')
  assert.equal(exitCode, 2, output)
  assert.match(output, /^fuzz --seed 500: 3 runs in world .*; to replay a run: --seed 500 --rate 20 --only RUN$/m)
  // The only acceptable cause of `unknown` is a busy machine that delays the clients.
  const unknown = /^run 1: unknown in .*\n.*\n {2}files {6}(.*)$/m.exec(output)?.[1]
  if (unknown === undefined) assert.match(output, /^run 1: pass in /m)
  else assertPassed(await readJournal(unknown))
  assert.match(output, /SIGINT: healing the injected faults/)
  assert.match(output, /^• Heal and end the load /m)
  const counted = /^1 of 3 runs in .*: 0 with violations, (\d) unknown$/m.exec(output)?.[1]
  assert.equal(counted, unknown === undefined ? '0' : '1', output)
  assert.ok(
    !existsSync(join(checkout, '.firedrill', 'fuzz', sharedWorldName, 'latest', 'journal.json')),
    'no drill is kept',
  )
  assert.match(output, new RegExp(`world ${sharedWorldName} already existed and is still running`))
  assert.deepEqual(await findWorldLeftovers(world), [])
})
