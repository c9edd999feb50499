import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import type { Objectives } from '#schema/runbook/runbook.ts'
import { measure } from '#test/fixtures/measure.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { renderMarkdown } from '../ci/markdown.ts'
import { renderTerminalReport } from '../terminal/screen.ts'
import { diagnosesOf } from './diagnosis.ts'

const otherCauses = ['First', 'Second', 'Third', 'Fourth', 'Fifth', 'Sixth'].map(
  (name) => ({ topic: 'outage', summary: `${name} reason`, evidence: null, setting: null }) as const,
)

/** A drill with an outage of 5 s that has many causes, and a loss of 3 s. */
function drill(objectives: Objectives): Journal {
  const record = plainRecord((ms) => {
    if (ms < 10_000) return ms < 7000 ? 'db1' : 'db1 lost'
    return ms < 15_000 ? 'timeout' : 'db2'
  })
  const journal = measure({ ...record, runbook: { ...record.runbook, objectives } })
  journal.incidents[0]!.diagnosis!.causes.unshift(...otherCauses)
  return journal
}

void test('the diagnosis of a missed objective comes first', () => {
  const topicsOf = (objectives: Objectives) =>
    diagnosesOf(drill(objectives)).main.map(({ topic, explainsMiss }) => (explainsMiss ? `${topic} missed` : topic))
  assert.deepEqual(topicsOf({ rto: 60_000, rpo: 60_000 }), ['outage', 'loss'])
  assert.deepEqual(topicsOf({ rto: 60_000, rpo: 1000 }), ['loss missed', 'outage'])
  assert.equal(topicsOf({ rto: 1000, rpo: 60_000 })[0], 'outage missed')
})

void test('the full reports omit no cause', () => {
  const journal = drill({ rpo: 1000 })
  for (const text of [renderTerminalReport(journal, 'x'), renderMarkdown(journal)])
    for (const { summary } of journal.incidents[0]!.diagnosis!.causes)
      assert.ok(text.replaceAll(/\s+/g, ' ').includes(summary), summary)
})

void test('the time of several steps is not attributed to the first', () => {
  const journal = drill({ rto: 1000 })
  const step = (name: string, text: string, fromMs: number, toMs: number) =>
    ({ name, fromMs, toMs, setting: null, evidence: { atMs: toMs, service: 'runbook', text } }) as const
  Object.assign(journal.incidents[0]!.diagnosis!, {
    phases: [
      step('app start', 'Start db', 0, 1000),
      step('restore', 'Load', 1000, 2000),
      step('app start', 'Start app', 2000, 5000),
    ],
  })
  assert.match(renderMarkdown(journal), /4\.00 s app start.*Start db; Start app/)
})

void test('a case at rest says nothing about the first write of the new primary', () => {
  const journal = drill({ rto: 1000 })
  const textOf = (own: Journal) => JSON.stringify(diagnosesOf(own))
  assert.match(textOf(journal), /was primary after/)
  assert.doesNotMatch(textOf({ ...journal, isAtRest: true }), /was primary after/)
})
