// Two regions: when the primary may commit alone, and what has to be done before and after it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { EpochRecord } from '#protocol/epoch.ts'
import type { Region } from '#protocol/sites.ts'
import { agentStatus, holdOf, settingsOf } from '#test/fixtures/core-states.ts'
import { a, b, w } from '#test/fixtures/layouts.ts'
import type { Effect } from './effects.ts'
import { aloneFromSwap, claimFromSwap, fenceByPromises, promotionFromCommit, type WeightedPromise } from './evidence.ts'
import type { Input } from './inputs.ts'
import { beginFencing } from './fencing.ts'
import { firstPairing, isNamed } from './pairing.ts'
import { timings } from './settings.ts'
import { initialState, type State, type Turn } from './state.ts'
import { step } from './step.ts'

const settings = settingsOf({ regions: [a, b], electorate: [a, b, w], region: w })
const epoch = 2

function promiseOf(region: Region): WeightedPromise {
  return { region, disk: `disk-${region}`, position: { epoch: 1, lsn: '0/2000' }, history: [] }
}

/** The witness holds epoch 2, which has begun on a; a commits alone. */
function holding(): State {
  const fence = fenceByPromises(claimFromSwap(epoch, '7', 'active'), settings.regions, [promiseOf(a)])
  assert.ok(fence)
  const record: EpochRecord = {
    epoch,
    owner: w,
    incarnation: settings.incarnation,
    state: 'active',
    primary: a,
    previous: a,
    history: [],
    alone: a,
  }
  const pairing = firstPairing(aloneFromSwap(epoch, a, '8'), 0)
  const hold = holdOf(promotionFromCommit(fence, a, []), { revision: '8', pairing })
  const view = { record, revision: '8', askedMs: 0, holders: [] }
  return { ...initialState(settings, -10_000), etcdReachable: true, record: view, seenEpoch: epoch, hold }
}

/** a writes on; b has flushed as much of it, or nothing after the beginning. */
function heartbeats(now: number, isKeptUp: boolean): readonly Input[] {
  const end = `0/${(0x3000 + now).toString(16).toUpperCase()}`
  const flushLsn = isKeptUp ? end : '0/3000'
  const common = { promised: epoch, position: { epoch, lsn: end } }
  return [
    {
      kind: 'agent-heartbeat',
      lateMs: 0,
      region: b,
      status: agentStatus({ ...common, region: b, following: a, streaming: true, disk: 'disk-b' }),
    },
    {
      kind: 'agent-heartbeat',
      lateMs: 0,
      region: a,
      status: agentStatus({ ...common, state: 'primary', epochCommitted: true, followers: [{ region: b, flushLsn }] }),
    },
    { kind: 'tick', lateMs: 0 },
  ]
}

/** What is told to the node, and written into the record, in its order; each is answered at once as `answers` says. */
class Told {
  state = holding()
  now = 0
  readonly lines: string[] = []
  answers: 'done' | 'unknown' = 'done'

  run(forMs: number, isKeptUp: boolean, isHeard = true): readonly string[] {
    const from = this.lines.length
    for (const endMs = this.now + forMs; this.now < endMs; this.now += 100)
      for (const input of heartbeats(this.now, isKeptUp)) if (isHeard || input.kind === 'tick') this.#take(input)
    return this.lines.slice(from)
  }

  #take(input: Input): void {
    const next = step(this.state, input, this.now)
    this.state = next.state
    for (const effect of next.effects) this.#answer(effect)
  }

  #answer(effect: Effect): void {
    if (effect.kind === 'record-alone') {
      const { alone } = effect.record
      this.lines.push(`record: ${alone ?? 'nobody'}`)
      const won = { result: 'won', revision: String(Number(effect.expectRevision) + 1), leaseId: '1' } as const
      const outcome = this.answers === 'done' ? won : ({ result: 'unknown', reason: 'time-out' } as const)
      this.#take({ kind: 'alone-reply', epoch, alone, outcome })
    }
    if (effect.kind === 'confirm') {
      const way = effect.alone === null ? 'together' : 'alone'
      this.lines.push(`node: ${way}`)
      this.#take({ kind: 'confirm-reply', epoch, turn: effect.turn, way: this.answers === 'done' ? way : null })
    }
  }
}

void test('the node stops committing alone before the record says so, and begins after it', () => {
  const told = new Told()
  assert.deepEqual(told.run(1000, true), ['node: together', 'record: nobody'])
  assert.deepEqual(told.run(1000, true), [])
  assert.deepEqual(told.run(1000, false), ['record: a', 'node: alone'])
  assert.deepEqual(told.run(1000, true), ['node: together', 'record: nobody'])
})

void test('a primary that is silent is not taken for one whose other node is behind', () => {
  const told = new Told()
  told.run(1000, true)
  assert.deepEqual(told.run(1000, true, false), [])
})

void test('once the record may name nobody, the node is not told to commit alone before the record has named it again', () => {
  const told = new Told()
  told.run(timings.keptUpMs, true)
  told.answers = 'unknown'
  told.run(1000, true)
  told.answers = 'done'
  const lines = [...told.lines, ...told.run(2000, false)]
  const last = lines.lastIndexOf('node: alone')
  assert.ok(last > 0, lines.join('; '))
  assert.equal(
    lines.slice(0, last).findLast((each) => each.startsWith('record')),
    'record: a',
    lines.join('; '),
  )
})

void test('nobody is promoted without the node that the record names; where it names none either is enough', () => {
  const mayPromote = (alone: Region | null, promised: readonly Region[]): boolean =>
    fenceByPromises(claimFromSwap(3, '9', 'active', alone), settings.regions, promised.map(promiseOf)) !== null
  assert.equal(mayPromote(null, []), false)
  assert.equal(mayPromote(null, [b]), true)
  assert.equal(mayPromote(a, [b]), false)
  assert.equal(mayPromote(a, [b, a]), true)
})

void test('a node is not promoted while the record is being changed to name the other one', () => {
  const turn: Turn = { state: { ...holding(), hold: null }, now: 0, effects: [] }
  const goal = {
    kind: 'failover',
    old: b,
    to: null,
    why: 'a test',
    suspectedMs: 0,
    acceptDataLoss: false,
    request: null,
  } as const
  beginFencing(turn, { goal, claim: claimFromSwap(epoch, '8', 'active', a), attached: [], promises: [], floor: null })
  const mayBePromoted = (region: Region): boolean => {
    const { move } = turn.state
    assert.ok(move?.phase === 'fencing')
    return isNamed(turn, move, region)
  }
  assert.deepEqual([a, b, a].map(mayBePromoted), [true, false, false])
})
