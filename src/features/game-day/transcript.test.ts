import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadGameDay } from './runbook.ts'
import { kindOf } from '#schema/runbook/titles.ts'
import { parseRunbook } from '#plan/runbook/validate.ts'
import { Transcript } from './transcript.ts'
import '#cli/register.ts'

const cut = { fault: { id: 'cut', kind: 'partition', target: 'region of primary' } }
const kill = { fault: { id: 'kill', kind: 'container-kill', target: 'a standby' } }

async function begin(...set: string[]) {
  const settings = { topology: undefined, set, durationMs: 60_000 }
  const { runbook } = await loadGameDay(settings)
  return { runbook, transcript: new Transcript([runbook], settings) }
}

test('an objective applies once a step exercises it, and not after that step was refused', async () => {
  const { runbook, transcript } = await begin('objectives.failback-failed=5')
  transcript.add(transcript.parse(cut))
  assert.equal(runbook.objectives['failback-failed'], undefined)
  const failback = transcript.add(transcript.parse({ action: 'failback' }))
  assert.equal(runbook.objectives['failback-failed'], 5)
  const note = transcript.add(transcript.parse({ note: 'meanwhile' }))
  transcript.remove(failback)
  assert.equal(runbook.objectives['failback-failed'], undefined)
  assert.equal(runbook.method[Number(note.path[1])], note.step)
  assert.doesNotMatch(transcript.render(), /failback/)
})

test('an invalid step is described without a place in a file', async () => {
  const { transcript } = await begin()
  assert.throws(() => transcript.parse({ heal: 'cut' }), { message: /^heal: there is no fault "cut"/ })
})

test('the saved runbook is valid, waits for the observed events, and keeps concurrent heals together', async () => {
  const { transcript } = await begin()
  transcript.amend(transcript.add(transcript.parse(cut)), { events: ['failover-complete'] })
  transcript.addPause(90_000, 30_000)
  for (const step of [kill, { heal: 'kill' }, { heal: 'cut' }]) transcript.add(transcript.parse(step))
  const { method } = parseRunbook('saved.yaml', transcript.render(), { set: [], canApprove: false })
  assert.deepEqual(method.map(kindOf), ['fault', 'wait-for', 'hold', 'fault', 'parallel', 'hold'])
  assert.equal(method[2]?.hold, 30_000)
})

test('a note stays as it was typed, in the game day and in its replay', async () => {
  const { transcript } = await begin()
  const notes = ['${HOME}', 'costs $${price} or ${', '${dollar} ${a${b}}', '<b>$&</b>: #1']
  for (const note of notes) assert.equal(transcript.add(transcript.parse({ note })).step.note, note)
  const { method } = parseRunbook('saved.yaml', transcript.render(), { set: [], canApprove: false })
  assert.deepEqual(
    method.flatMap(({ note }) => note ?? []),
    notes,
  )
})
