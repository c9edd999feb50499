// A session of random drills: a run passes with every check, Ctrl-C in the next heals, and the world is left as it was.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { readJournal } from '#report/past-drill.ts'
import { checkout } from '#world/host/checkout.ts'
import type { DockerWorld } from '#world/docker/docker-world.ts'
import { assertPassed } from '#test/rigs/assert-passed.ts'
import { leftInWorld } from '#test/rigs/left-in-world.ts'
import { leaveWorld, name, takeWorld } from '#test/rigs/take-world.ts'

/** Its first run kills two processes and is over soon; its second begins with a frozen region, which Ctrl-C has to thaw. */
const seed = '279'
let world: DockerWorld

before(async () => {
  world = await takeWorld()
})
after(async () => {
  await leaveWorld()
  await rm(join(checkout, '.firedrill', 'fuzz', name), { recursive: true, force: true })
})

void test('a random drill passes, Ctrl-C in the next one heals it, and the world that was there is left up', async () => {
  const argv = ['fuzz', '--world', name, '--seed', seed, '--runs', '3', '--rate', '20', '--steps']
  const child = spawn(process.execPath, [join(checkout, 'cli', 'main.ts'), ...argv], {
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
      // Once: a second one ends the command at once, and the run's other faults may still be told.
      if (passed && !interrupted && line.startsWith('✔ Fault: ')) interrupted = child.kill('SIGINT')
    })
  const [exitCode] = await ended
  const seen = lines.join('\n')
  assert.equal(exitCode, 2, seen)
  assert.match(seen, /^fuzz --seed 279: 3 runs in world .*; one again: --seed 279 --rate 20 --only RUN$/m)
  // A busy machine may make the clients late, which is `unknown`; nothing else may.
  const unknown = /^run 1: unknown in .*\n.*\n {2}files {6}(.*)$/m.exec(seen)?.[1]
  if (unknown === undefined) assert.match(seen, /^run 1: pass in /m)
  else assertPassed(await readJournal(unknown))
  assert.match(seen, /SIGINT: healing what the run has broken/)
  assert.match(seen, /^✔ Heal and end the load /m)
  const counted = /^1 of 3 runs in .*: 0 with violations, (\d) unknown$/m.exec(seen)?.[1]
  assert.equal(counted, unknown === undefined ? '0' : '1', seen)
  assert.ok(!existsSync(join(checkout, '.firedrill', 'fuzz', name, 'latest', 'journal.json')), 'no drill is kept')
  assert.match(seen, new RegExp(`world ${name} was there before, and is left up`))
  assert.deepEqual(await leftInWorld(world), [])
})
