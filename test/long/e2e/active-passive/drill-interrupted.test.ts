// An interrupted drill must leave no faults behind. It heals them itself on Ctrl-C; after kill -9, `heal` does.
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { journal as journalShape } from '#test/fixtures/journal-schema.ts'
import { checkout } from '#world/host/checkout.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { findWorldLeftovers } from '#test/rigs/left-in-world.ts'
import { runAndInterrupt } from '#test/rigs/run-and-interrupt.ts'
import { acquireSharedWorld, docker, releaseSharedWorld, sharedWorldName } from '#test/rigs/take-world.ts'
import { statusOf } from '#test/fixtures/results.ts'

const head = `title: Break a standby region
load: { rate: 30/s }
steady-state-hypothesis: { success-rate: '>= 90%', p99: '<= 3s' }
method:
  - hold: 1s
`
/** A link fault and a container fault, both quick to heal. */
const scratch = `${head}
  - fault: { id: slow, kind: link-degrade, target: 'a <-> c', class: kafka, delay: 200ms }
  - fault: { id: dead, kind: container-kill, target: 'app.c, bridge.c, redis.c' }
  - hold: 2s
  - heal: dead
  - heal: slow
  - hold: 1s
`
/** Parallel faults that stay active until the rollback. */
const branches = `${head}
  - parallel:
      - - fault: { id: slow, kind: link-degrade, target: 'a <-> c', class: kafka, delay: 200ms }
        - hold: 60s
      - - fault: { id: dead, kind: container-kill, target: 'bridge.c, redis.c' }
        - hold: 60s
rollback:
  - heal: dead
  - wait-for: { event: resynced, within: 90s }
  - action: failback
`
/** Cuts off all clients, which triggers the abort condition. */
const silenced = `title: Nobody is served
load: { rate: 30/s, timeout: 1s }
steady-state-hypothesis: { success-rate: '>= 90%', p99: '<= 3s' }
abort-when: { no-acks-for: 5s }
method:
  - hold: 4s
  - fault: { id: dark, kind: link-degrade, target: 'na,eu,ap <-> a,b,c', loss: 1 }
  - hold: 120s
rollback:
  - heal: dark
  - wait-for: { event: steady, within: 60s }
`

async function left(): Promise<readonly string[]> {
  await using world = await openWorldOn(docker, sharedWorldName)
  return await findWorldLeftovers(world)
}

async function latestJournal(): Promise<Journal> {
  return journalShape.parse(JSON.parse(await readFile(join(checkout, 'drills', 'latest', 'journal.json'), 'utf8')))
}

describe('a drill that ends early', () => {
  let folder: string
  const run = (runbook: string): readonly string[] => [
    'run',
    join(folder, runbook),
    '--world',
    sharedWorldName,
    '--seed',
    '1',
  ]

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'firedrill-interrupted-'))
    await writeFile(join(folder, 'scratch.yaml'), scratch)
    await writeFile(join(folder, 'branches.yaml'), branches)
    await writeFile(join(folder, 'silenced.yaml'), silenced)
    await acquireSharedWorld()
  })

  after(async () => {
    await releaseSharedWorld()
    await rm(folder, { recursive: true })
  })

  for (const [phase, at] of [
    ['the steady state', /❯ Hold for 1\.00 s/],
    ['a fault', /• Fault: container-kill/],
    ['healing', /❯ Heal dead/],
    ['the final reads', /❯ Final reads/],
  ] as const)
    test(`by kill -9 during ${phase} is fully healed by the heal command`, async () => {
      await runAndInterrupt(run('scratch.yaml'), { at, by: 'SIGKILL' })
      const { exitCode, stderr } = await firedrill('fault', 'heal', '--world', sharedWorldName)
      assert.equal(exitCode, 0, stderr)
      // The watchdog may heal first. A drill killed during its final reads leaves nothing to report.
      const notice = /took over world .* which has died|the watchdog of world .* has healed/
      if (phase !== 'the final reads') assert.match(stderr, notice)
      assert.deepEqual(await left(), [])
      assert.match((await firedrill('fault', 'heal', '--world', sharedWorldName)).stdout, /no active faults or load/)
    })

  test('by Ctrl-C heals its faults, reports that the world is still up, and has an unknown verdict', async () => {
    const { exitCode, stdout, stderr } = await runAndInterrupt(run('scratch.yaml'), {
      at: /• Fault: container-kill/,
      by: 'SIGINT',
    })
    assert.equal(exitCode, 2, stderr)
    assert.match(stderr, /SIGINT: rolling back and healing the injected faults/)
    assert.match(stdout, /UNKNOWN [^]*ended early +interrupted by SIGINT/)
    assert.match(
      stderr,
      new RegExp(
        `world ${sharedWorldName} is still running; to remove it, run \\./firedrill down --world ${sharedWorldName}`,
      ),
    )
    assert.deepEqual(await left(), [])
  })

  test('by Ctrl-C in parallel steps stops all branches and rolls back in order', async () => {
    const { exitCode, stderr } = await runAndInterrupt(
      [...run('branches.yaml'), '--json', '--junit', join(folder, 'all.xml')],
      {
        at: /• Fault: container-kill/,
        by: 'SIGINT',
      },
    )
    assert.equal(exitCode, 2, stderr)
    const journal = await latestJournal()
    assert.match(String(journal.interruption), /interrupted by SIGINT/)
    assert.deepEqual(
      journal.steps.map(({ at, failed }) => [at, failed]).filter(([at]) => at?.startsWith('rollback')),
      [
        ['rollback[0]', null],
        ['rollback[1]', null],
        ['rollback[2]', null],
      ],
    )
    const holds = journal.steps.filter(({ kind, at }) => kind === 'hold' && at.includes('parallel'))
    for (const hold of holds) assert.equal(hold.failed, 'interrupted by SIGINT')
    assert.equal(statusOf(journal, 'rollback'), 'pass')
    assert.ok(journal.faults.length > 0 && journal.faults.every(({ healedNs }) => healedNs !== null))
    assert.match(
      await readFile(join(folder, 'all.xml'), 'utf8'),
      /name="validity drill-complete"><error message="[^"]*SIGINT/,
    )
    assert.deepEqual(await left(), [])
  })

  test('by an abort condition fails, rolls back, reads the stores and names the condition', async () => {
    const { exitCode, stdout, stderr } = await firedrill(...run('silenced.yaml'))
    assert.equal(exitCode, 1, stderr)
    assert.match(stdout, /FAIL [^]*ended early +abort condition: no-acks-for: no write was acked for/)
    const journal = await latestJournal()
    assert.equal(statusOf(journal, 'abort-conditions'), 'fail')
    assert.equal(statusOf(journal, 'rollback'), 'pass')
    assert.equal(journal.rpo['postgres']?.lostCount, 0)
    const timeline = await readFile(join(checkout, 'drills', 'latest', 'timeline.ndjson'), 'utf8')
    assert.match(timeline, /"kind":"aborted","reason":"no-acks-for: no write was acked for/)
    assert.deepEqual(await left(), [])
  })
})
