import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Journal } from '#schema/journal/journal.ts'
import { goldenJournal } from '#test/fixtures/recordings.ts'
import { mapStrings } from '#util/json-strings.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { redactor } from '#util/secrets.ts'
import { errorSuite, renderJunit, renderSuites } from '../ci/junit.ts'
import { renderMarkdown } from '../ci/markdown.ts'

const recorded = await goldenJournal('sentinel-with-logs')
const failure = `the exit code was 1: ${quoteOutput('a › STEP')}; try again`
const evidence = { atMs: 0, service: 'app', text: 'CAUSE' }
const incident = recorded.incidents[0]!
const diagnosis = {
  ...mapStrings(incident.diagnosis!, (text, path) => (path.at(-1) === 'text' && text.includes('+') ? 'PHASE' : text)),
  causes: [{ topic: 'outage' as const, summary: 'The app exited', evidence, setting: null }],
  errors: [{ reason: 'CLIENT', count: 1, areas: [], fromMs: 0, toMs: 0 }],
}
const journal: Journal = {
  ...recorded,
  incidents: [{ ...incident, diagnosis }],
  containerExits: [{ container: 'app', exitCode: 1, atNs: '0', count: 1, lastLines: ['EXIT'] }],
  interruption: failure,
  rules: [{ id: 'rollback', kind: 'liveness', status: 'fail', reason: failure }],
}
const quotesIn = (text: string) => [...new Set(text.match(/CAUSE|CLIENT|EXIT|PHASE|STEP/g))].toSorted().join()

test('Markdown and JUnit quote no output, and refer to the HTML report', () => {
  for (const text of [renderMarkdown(journal), renderJunit(journal)]) {
    assert.equal(quotesIn(text), '')
    assert.match(text, /the exit code was 1: \(see report\.html\); try again.*app exited with code 1/s)
  }
  assert.match(renderMarkdown(journal), /see report\.html \(setting: \*\*down-after-milliseconds/)
  assert.equal(quotesIn(renderSuites([errorSuite('run', failure, {})])), '')
})

test('they quote it on request', () => {
  const options = { quoteLogs: true } as const
  assert.equal(quotesIn(renderMarkdown(journal, undefined, options)), 'CAUSE,CLIENT,EXIT,PHASE,STEP')
  assert.equal(quotesIn(renderJunit(journal, [], options)), 'EXIT,STEP')
  assert.equal(quotesIn(renderSuites([errorSuite('run', failure, options)])), 'STEP')
})

test('output stays omitted if its message is redacted or truncated', () => {
  const redacted = redactor([])(`failed on vault-token: ${quoteOutput('x1 STEP')}`)
  for (const message of [redacted, failure.slice(0, failure.indexOf('›'))])
    assert.equal(quotesIn(renderJunit({ ...recorded, rules: [{ ...journal.rules[0]!, reason: message }] })), '')
})
