import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { History } from '#services/shared/reference/epoch.ts'
import { standardLayout } from '#schema/topology/layout.ts'
import { a, b, c } from '#test/fixtures/layouts.ts'
import {
  decideConfirm,
  decideFollow,
  decidePromise,
  decidePromote,
  decideTimeline,
  endOfReplay,
  followerName,
  followerRegion,
  newDisk,
  quorumStandbys,
  resolveEarlyAttachment,
  isLeftBehind,
  needsCopy,
  rewoundFarEnough,
  promiseStateOf,
  stalledSince,
  type FollowCommand,
  type PersistedState,
  type NodeView,
  type ReplaySample,
  appendRetryWait,
} from './decisions.ts'

const { regions } = standardLayout
const initialHistory: History = [{ epoch: 1, startLsn: '0/100' }]
const next: History = [...initialHistory, { epoch: 2, startLsn: '0/200' }]

function view(change: Partial<NodeView> = {}, persisted: Partial<PersistedState> = {}): NodeView {
  return {
    region: b,
    persisted: { ...newDisk('d1'), empty: false, promised: 2, history: initialHistory, ...persisted },
    role: { kind: 'none' },
    endLsn: '0/200',
    ...change,
  }
}

const command = (change: Partial<FollowCommand> = {}): FollowCommand => ({
  epoch: 2,
  disk: 'd1',
  primary: a,
  history: next,
  ahead: false,
  ...change,
})

void test('a promise can be raised or repeated, but never lowered', () => {
  assert.equal(decidePromise(view(), 1).kind, 'refuse')
  assert.equal(decidePromise(view(), 2).kind, 'repeat')
  assert.deepEqual(decidePromise(view(), 3), { kind: 'raise', stopPrimary: false })
  assert.deepEqual(decidePromise(view({ role: { kind: 'primary', epoch: 2 } }), 3), {
    kind: 'raise',
    stopPrimary: true,
  })
})

void test('a promise for the same epoch disconnects a node that was attached before the promotion', () => {
  const ahead = { epoch: 2, timeline: 1 }
  const attached = view({ role: { kind: 'follower', epoch: 2, primary: a }, endLsn: null }, { ahead })
  assert.deepEqual(decidePromise(attached, 2), { kind: 'raise', stopPrimary: false })
  // A repeated request must not restart the search for the end of the WAL.
  assert.equal(decidePromise(view({ endLsn: null }, { ahead }), 2).kind, 'repeat')
  const following = view({ role: { kind: 'follower', epoch: 2, primary: a }, endLsn: null })
  assert.equal(decidePromise(following, 2).kind, 'repeat')
})

void test('promotion requires the promised epoch, consistent data, no other role and a known end of WAL', () => {
  assert.deepEqual(decidePromote(view(), { epoch: 2, disk: 'd1' }), {
    kind: 'promote',
    startLsn: '0/200',
    history: next,
  })
  assert.equal(decidePromote(view(), { epoch: 1, disk: 'd1' }).kind, 'refuse')
  assert.equal(decidePromote(view(), { epoch: 3, disk: 'd1' }).kind, 'refuse')
  assert.equal(decidePromote(view({ endLsn: null }), { epoch: 2, disk: 'd1' }).kind, 'refuse')
  assert.equal(
    decidePromote(view({}, { incomplete: { epoch: 2, primary: a } }), { epoch: 2, disk: 'd1' }).kind,
    'refuse',
  )
  assert.equal(
    decidePromote(view({ role: { kind: 'follower', epoch: 2, primary: a } }), { epoch: 2, disk: 'd1' }).kind,
    'refuse',
  )
  assert.equal(decidePromote(view({ role: { kind: 'primary', epoch: 2 } }), { epoch: 2, disk: 'd1' }).kind, 'already')
})

void test('a node with a new disk refuses commands for the lost disk and needs a base backup', () => {
  const empty = newDisk('d2')
  assert.equal(decidePromote(view({}, { disk: 'd2' }), { epoch: 2, disk: 'd1' }).kind, 'refuse')
  const fresh = view({ endLsn: '0/100' }, { ...empty, promised: 2 })
  assert.equal(decideFollow(fresh, command()).kind, 'refuse')
  assert.deepEqual(decideFollow(fresh, command({ disk: 'd2' })), { kind: 'basebackup' })
  assert.equal(decideFollow(fresh, command({ disk: 'd2', history: initialHistory, ahead: true })).kind, 'refuse')
  assert.deepEqual(promiseStateOf(fresh.persisted, '0/100'), {
    consistent: true,
    disk: 'd2',
    empty: true,
    position: { epoch: 0, lsn: '0/100' },
    history: [],
    begun: 0,
  })
})

void test('an epoch is never started twice, even if none of its WAL was flushed', () => {
  assert.equal(decidePromote(view({}, { history: next }), { epoch: 2, disk: 'd1' }).kind, 'refuse')
})

void test('follow refuses a lower epoch, adopts a higher one, and allows one primary per epoch', () => {
  assert.equal(decideFollow(view({}, { promised: 3 }), command()).kind, 'refuse')
  assert.equal(decideFollow(view({}, { promised: 1 }), command()).kind, 'adopt')
  assert.equal(decideFollow(view(), command({ primary: b })).kind, 'refuse')
  assert.equal(decideFollow(view(), command({ history: initialHistory })).kind, 'refuse')
  assert.equal(decideFollow(view({ role: { kind: 'primary', epoch: 2 } }), command()).kind, 'refuse')
  const following = view({ role: { kind: 'follower', epoch: 2, primary: a }, endLsn: null })
  assert.equal(decideFollow(following, command()).kind, 'repeat')
  assert.equal(decideFollow(following, command({ primary: c })).kind, 'refuse')
})

void test('follow attaches a prefix, rewinds divergent WAL, and takes a base backup for incomplete data', () => {
  assert.deepEqual(decideFollow(view(), command()), { kind: 'attach' })
  assert.deepEqual(decideFollow(view({ endLsn: '0/210' }), command()), { kind: 'rewind', forkLsn: '0/200' })
  assert.deepEqual(decideFollow(view({ endLsn: null }), command()), { kind: 'locate' })
  assert.deepEqual(decideFollow(view({}, { incomplete: { epoch: 1, primary: c } }), command()), { kind: 'basebackup' })
})

void test('a node attached before the promotion switches to the node that was actually promoted', () => {
  const ahead = { epoch: 2, timeline: 1 }
  const role = { kind: 'follower', epoch: 2, primary: a } as const
  const followCommand = command({ primary: c })
  assert.deepEqual(decideFollow(view({ role, endLsn: null }, { ahead }), followCommand), { kind: 'adopt' })
  assert.equal(
    decideFollow(view({ role, endLsn: null }, { ahead }), { ...followCommand, ahead: true, history: initialHistory })
      .kind,
    'refuse',
  )
  assert.equal(decideFollow(view({ role, endLsn: null }), followCommand).kind, 'refuse')
})

void test('attaching before the promotion requires a WAL prefix that reaches the last epoch', () => {
  const ahead = command({ history: initialHistory, ahead: true })
  assert.deepEqual(decideFollow(view(), ahead), { kind: 'attach' })
  assert.equal(decideFollow(view({ endLsn: '0/100' }), ahead).kind, 'refuse')
  assert.equal(decideFollow(view({}, { history: [{ epoch: 1, startLsn: '0/80' }] }), ahead).kind, 'refuse')
  assert.equal(decideFollow(view({}, { incomplete: { epoch: 1, primary: c } }), ahead).kind, 'refuse')
  assert.equal(decideFollow(view(), command({ ahead: true })).kind, 'refuse')
})

void test('after an early attachment, the epoch starts at the first newer timeline', () => {
  const forks = [
    { timeline: 4, forkLsn: '0/300' },
    { timeline: 2, forkLsn: '0/100' },
    { timeline: 3, forkLsn: '0/200' },
  ]
  assert.deepEqual(resolveEarlyAttachment(initialHistory, { epoch: 2, timeline: 2 }, forks), next)
  assert.deepEqual(resolveEarlyAttachment(initialHistory, { epoch: 2, timeline: 4 }, forks), initialHistory)
})

void test('synchronous_standby_names requires a majority of nodes in the same epoch', () => {
  assert.equal(quorumStandbys(regions, b, 7), 'ANY 1 ("a-7", "c-7")')
  assert.equal(quorumStandbys([a, b], b, 7), 'ANY 1 ("a-7", "b-7")', 'the primary of a pair lists itself')
  assert.equal(followerRegion(regions, followerName(c, 7), 7), 'c')
  assert.equal(followerRegion(regions, followerName(c, 7), 8), null)
})

void test('only the primary accepts a confirm command, and only a newer one for its epoch', () => {
  const primary = view({ role: { kind: 'primary', epoch: 2 } })
  const kind = (from: NodeView, epoch: number, turn: number): string =>
    decideConfirm(from, { epoch, turn, alone: true }, 4).kind
  assert.equal(kind(primary, 2, 5), 'confirm')
  assert.equal(kind(primary, 2, 4), 'refuse')
  assert.equal(kind(primary, 1, 5), 'refuse')
  assert.equal(kind(view(), 2, 5), 'refuse')
})

void test('replay counts as finished only at the third retry wait after the walreceiver exits', () => {
  const sample = (sleeps: number, waitEvent: string, replayLsn: string): ReplaySample => ({
    sleeps,
    waitEvent,
    replayLsn,
  })
  const rest = 'RecoveryRetrieveRetryInterval'
  const end = (...samples: readonly ReplaySample[]): string | null =>
    endOfReplay(samples.reduce(appendRetryWait, [sample(5, 'RecoveryWalStream', '0/100')]))
  const early = [sample(6, rest, '0/100'), sample(6, rest, '0/100'), sample(7, 'WALRead', '0/140')]
  assert.equal(end(...early), null)
  assert.equal(end(...early, sample(8, rest, '0/180')), null)
  assert.equal(end(...early, sample(8, rest, '0/180'), sample(9, rest, '0/180')), '0/180')
})

void test('a rewind must reach the fork point', () => {
  assert.equal(rewoundFarEnough(null, '0/200'), false)
  assert.equal(rewoundFarEnough('0/210', '0/200'), false)
  assert.equal(rewoundFarEnough('0/200', '0/200'), true)
  assert.equal(rewoundFarEnough('0/1F0', '0/200'), true)
})

void test('a follower accepts an announced timeline only for its primary, epoch and fork point', () => {
  const announcement = { epoch: 2, primary: a, timeline: 3, forkLsn: '0/200' }
  const follower = view({ role: { kind: 'follower', epoch: 2, primary: a } }, { history: next })
  assert.equal(decideTimeline(follower, announcement).kind, 'plant')
  assert.equal(decideTimeline(view(), announcement).kind, 'keep', 'the follow command has not arrived yet')
  assert.equal(decideTimeline(follower, { ...announcement, epoch: 3 }).kind, 'refuse')
  assert.equal(decideTimeline(follower, { ...announcement, primary: c }).kind, 'refuse')
  assert.equal(decideTimeline(follower, { ...announcement, forkLsn: '0/300' }).kind, 'refuse')
  assert.equal(decideTimeline({ ...follower, role: { kind: 'primary', epoch: 2 } }, announcement).kind, 'refuse')
  const half = { ...follower, persisted: { ...follower.persisted, incomplete: { epoch: 2, primary: a } } }
  assert.equal(decideTimeline(half, announcement).kind, 'refuse')
})

void test('a follower attached before the promotion accepts only a newer timeline', () => {
  const ahead = view({ role: { kind: 'follower', epoch: 2, primary: a } }, { ahead: { epoch: 2, timeline: 2 } })
  const announcement = { epoch: 2, primary: a, forkLsn: '0/200' }
  assert.equal(decideTimeline(ahead, { ...announcement, timeline: 3 }).kind, 'plant')
  assert.equal(decideTimeline(ahead, { ...announcement, timeline: 2 }).kind, 'refuse')
})

void test('a follower is left behind after 1 s of removed-WAL errors or 15 s of other rejections', () => {
  const now = 60_000
  assert.equal(isLeftBehind(null, now), false)
  assert.equal(isLeftBehind({ sinceMs: 59_001, isRemoved: true }, now), false)
  assert.equal(isLeftBehind({ sinceMs: 59_000, isRemoved: true }, now), true)
  assert.equal(isLeftBehind({ sinceMs: 45_001, isRemoved: false }, now), false)
  assert.equal(isLeftBehind({ sinceMs: 45_000, isRemoved: false }, now), true)
})

void test('a follower needs a rebuild after failing to stream from a reachable primary for 15 s', () => {
  const stray = { streaming: false, primaryIsUp: true }
  const needsRebuild = (observations: readonly (readonly [now: number, attached: typeof stray])[]): boolean => {
    const since = observations.reduce<number | null>(
      (before, [now, attached]) => stalledSince(before, attached, now),
      null,
    )
    return needsCopy(since, observations.at(-1)?.[0] ?? 0)
  }
  // The first command after a long partition only starts the timer.
  assert.equal(needsRebuild([[60_000, stray]]), false)
  assert.equal(needsRebuild([1000, 8000, 15_900].map((now) => [now, stray] as const)), false)
  assert.equal(needsRebuild([1000, 8000, 16_000].map((now) => [now, stray] as const)), true)
  for (const other of [
    { streaming: true, primaryIsUp: false },
    { streaming: false, primaryIsUp: false },
  ])
    assert.equal(
      needsRebuild([
        [1000, stray],
        [8000, other],
        [16_000, stray],
      ]),
      false,
    )
})
