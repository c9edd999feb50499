// A drill that ends early leaves nothing behind: Ctrl-C heals by itself; after kill -9 in any phase, `heal` from a fresh process
// does. One world, several drills.
import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { journal as journalShape, type Journal } from '#protocol/journal.ts'
import { liveDrill } from '#protocol/live-drill.ts'
import { checkout } from '#world/host/checkout.ts'
import { liveFolder } from '#world/host/world-files.ts'
import { openWorldOn } from '#world/docker/docker-world.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { leftInWorld } from '#test/rigs/left-in-world.ts'
import { struck } from '#test/rigs/struck.ts'
import { docker, leaveWorld, name, takeWorld } from '#test/rigs/take-world.ts'

const head = `title: Hurt what is not the primary
load: { rate: 30/s }
steady-state-hypothesis: { success-rate: '>= 90%', p99: '<= 3s' }
method:
  - hold: 1s
`
/** Links and containers, and quickly mended. */
const scratch = `${head}
  - fault: { id: slow, kind: link-degrade, target: 'a <-> c', class: kafka, delay: 200ms }
  - fault: { id: dead, kind: container-kill, target: 'app.c, bridge.c, redis.c' }
  - hold: 2s
  - heal: dead
  - heal: slow
  - hold: 1s
`
/** The rollback mends what the branches broke; so does nobody else, since the fault lasts. */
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
/** No client reaches anybody: the abort condition sees it. */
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
const asked = `${head}  - approve: Really?
  - hold: 1s
`

async function left(): Promise<readonly string[]> {
  await using world = await openWorldOn(docker, name)
  return await leftInWorld(world)
}

async function latestJournal(): Promise<Journal> {
  return journalShape.parse(JSON.parse(await readFile(join(checkout, 'drills', 'latest', 'journal.json'), 'utf8')))
}

/** Answers the next question of the world's drill, as the dashboard does. */
async function answerFromFile(approved: boolean): Promise<void> {
  const folder = liveFolder(name)
  for (const deadline = Date.now() + 120_000; Date.now() < deadline;) {
    const text = await readFile(join(folder, 'drill.json'), 'utf8').catch(() => '{}')
    const live = liveDrill.safeParse(JSON.parse(text))
    const id = live.success ? live.data.approval?.id : undefined
    if (id !== undefined) {
      await writeFile(join(folder, 'approval.json'), JSON.stringify({ id, approved, from: 'dashboard' }))
      return
    }
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
  throw new Error('expected the drill to ask within two minutes')
}

describe('a drill that ends early', () => {
  let folder: string
  const run = (book: string): readonly string[] => ['run', join(folder, book), '--world', name, '--seed', '1']

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'firedrill-interrupted-'))
    await writeFile(join(folder, 'scratch.yaml'), scratch)
    await writeFile(join(folder, 'branches.yaml'), branches)
    await writeFile(join(folder, 'silenced.yaml'), silenced)
    await writeFile(join(folder, 'asked.yaml'), asked)
    await takeWorld()
  })

  after(async () => {
    await leaveWorld()
    await rm(folder, { recursive: true })
  })

  for (const [phase, at] of [
    ['the steady state', /❯ Hold for 1\.00 s/],
    ['a fault', /✔ Fault: container-kill/],
    ['healing', /❯ Heal dead/],
    ['the final reads', /❯ Final reads/],
  ] as const)
    test(`by kill -9 in ${phase} is healed whole by heal, from a fresh process`, async () => {
      await struck(run('scratch.yaml'), { at, by: 'SIGKILL' })
      const { exitCode, stderr } = await firedrill('heal', '--world', name)
      assert.equal(exitCode, 0, stderr)
      // Or the guard was quicker; a drill in its final reads has left nothing that it could tell of.
      const told = /took over world .* which has died|the guard of world .* has healed/
      if (phase !== 'the final reads') assert.match(stderr, told)
      assert.deepEqual(await left(), [])
      assert.match((await firedrill('heal', '--world', name)).stdout, /no fault and no load/)
    })

  test('by Ctrl-C heals by itself, says what it leaves, and is neither passed nor failed', async () => {
    const { exitCode, stdout, stderr } = await struck(run('scratch.yaml'), {
      at: /✔ Fault: container-kill/,
      by: 'SIGINT',
    })
    assert.equal(exitCode, 2, stderr)
    assert.match(stderr, /SIGINT: rolling back and healing what the drill has broken/)
    assert.match(stdout, /UNKNOWN .*\n.*Ended early +interrupted by SIGINT/)
    assert.match(stderr, new RegExp(`world ${name} is left up; remove it: \\./firedrill down --world ${name}`))
    assert.deepEqual(await left(), [])
  })

  test('by Ctrl-C in its branches ends all of them, rolls back in order, and says so', async () => {
    const { exitCode, stderr } = await struck([...run('branches.yaml'), '--json', '--junit', join(folder, 'all.xml')], {
      at: /✔ Fault: container-kill/,
      by: 'SIGINT',
    })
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
    assert.equal(journal.checks.find(({ name: each }) => each === 'rollback')?.status, 'pass')
    assert.ok(journal.faults.length > 0 && journal.faults.every(({ healedNs }) => healedNs !== null))
    assert.match(await readFile(join(folder, 'all.xml'), 'utf8'), /name="drill complete"><error message="[^"]*SIGINT/)
    assert.deepEqual(await left(), [])
  })

  test('by an abort condition has failed, rolls back, reads the stores, and names the condition', async () => {
    const { exitCode, stdout, stderr } = await firedrill(...run('silenced.yaml'))
    assert.equal(exitCode, 1, stderr)
    assert.match(stdout, /FAIL .*\n.*Ended early +abort condition: no-acks-for: no write was acked for/)
    const journal = await latestJournal()
    assert.equal(journal.checks.find(({ name: each }) => each === 'abort condition')?.status, 'fail')
    assert.equal(journal.checks.find(({ name: each }) => each === 'rollback')?.status, 'pass')
    assert.equal(journal.rpo.postgres.lostCount, 0)
    const timeline = await readFile(join(checkout, 'drills', 'latest', 'timeline.ndjson'), 'utf8')
    assert.match(timeline, /"kind":"aborted","reason":"no-acks-for: no write was acked for/)
    assert.deepEqual(await left(), [])
  })

  test('is not ended by a yes from a file, which it waits for without a terminal', async () => {
    const answering = answerFromFile(true)
    const { exitCode, stderr } = await firedrill(...run('asked.yaml'), '--approve-in-dashboard')
    await answering
    assert.equal(exitCode, 0, stderr)
    const timeline = await readFile(join(checkout, 'drills', 'latest', 'timeline.ndjson'), 'utf8')
    assert.match(timeline, /"kind":"approval","reason":"Really\? Yes, from the dashboard"/)
    const live = liveDrill.parse(JSON.parse(await readFile(join(liveFolder(name), 'drill.json'), 'utf8')))
    assert.deepEqual([live.state, live.verdict, live.approval], ['ended', 'pass', null])
  })
})
