// The cells of a map, its saved form and its text. The examples of its rules are in test/fixtures/rules/map.ts.
import assert from 'node:assert/strict'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { journalOfCases } from '#judge/journal/cases.ts'
import { feature } from '../feature.ts'
import type { DrillRecord } from '#judge/measure/record.ts'
import { readSavedMap, saveMap } from '../saved-map.ts'
import { diffJournalResults } from '#report/stored/differences.ts'
import { markedCell } from '../view/sections.ts'
import { formatRecovery } from '../view/text.ts'
import { renderJunit } from '#report/ci/junit.ts'
import { renderTerminalReport } from '#report/terminal/screen.ts'
import { renderMarkdown } from '#report/ci/markdown.ts'
import { renderTerminalSummary } from '#report/terminal/summary.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { resultOf, withholdsPass } from '#schema/journal/rules.ts'
import { starvedSamples } from '#test/fixtures/histories.ts'
import { measure } from '#test/fixtures/measure.ts'
import { type App, healthy, type MapModel, modelledCase, product } from '#test/fixtures/map/modelled.ts'
import { interrupted, lossy, withEvidence, withObjectives, withReads } from '#test/fixtures/rules/records.ts'
import { withChange, withoutPart } from '#test/fixtures/rules/responses.ts'

const hang = product({ ms: Infinity })
const stuck: MapModel = { callee: 'broker', job: ({ phase }) => (phase === 'during' ? 'until the heal' : 0) }
const started: MapModel = { fault: 'startup', evidence: { startup: 'served' } }
const allFail: App = ({ phase }) => (phase === 'during' ? { status: 502 } : {})
const cellsOf = (journal: Journal): string => journal.mapRow!.cells.map(markedCell).join(', ')

function mapOf(...records: readonly DrillRecord[]): Journal {
  const results = records.map(measure).map((journal) => ({ name: journal.case!, status: journal.verdict, journal }))
  return journalOfCases('map', results, [feature])
}

const examples: readonly (readonly [title: string, app: App, model: MapModel, cells: string, maxHoldS: number])[] = [
  ['a healthy app', healthy, {}, 'ok, ok, ok', 3.5],
  ['a timeout of 500 ms', product({ ms: 510 }), {}, 'ok, ok, ok', 4],
  ['a timeout of 2 s', product({ ms: 2000 }), {}, 'ok, slow 2.0 s, ok', 5.5],
  ['one slow request in three', product({ ms: 1000 }, 3), {}, 'ok, slow 1.0 s, ok', 4.5],
  ['a prompt error', product({ status: 503 }), {}, 'ok, fails 503, ok', 3.5],
  ['one error in three', product({ status: 500 }, 3), {}, 'ok, fails 500, ok', 3.5],
  ['a misleading status', product({ status: 401 }), {}, 'ok, fails 401!, ok', 3.5],
  ['a page without its data', product({ stale: 'first' }), {}, 'ok, fails 200!, ok', 3.5],

  ['errors in all requests', allFail, {}, 'fails 502*, fails 502, fails 502*', 3.5],
  ['a hang with many workers', hang, {}, 'ok, hangs, ok', 7],
  ['one hang in three', product({ ms: Infinity }, 3), {}, 'ok, hangs, ok', 12.5],
  ['a hang with 4 workers', hang, { workers: 4 }, 'hangs*, hangs, hangs*', 5.5],
  ['a hang with 16 workers', hang, { workers: 16 }, 'hangs*, hangs, hangs*', 9],
  [
    'a third party that is only looked up',
    healthy,
    { isThirdParty: true, evidence: { matchedPackets: 0 } },
    '-, -, -',
    3.5,
  ],
  ['a third party with unknown users', hang, { isThirdParty: true, callee: 'vault' }, 'ok, hangs, ok', 7],
  ['a stuck worker', healthy, stuck, 'ok, ok, ok, stuck', 3.5],
  [
    'a worker with a backlog',
    healthy,
    { job: ({ phase }) => (phase === 'during' ? 'until the heal' : 1500) },
    'ok, ok, ok, slow',
    4,
  ],
  ['a worker that always takes time', healthy, { job: () => 1900 }, 'ok, ok, ok, ok', 4],
  ['jobs that were never accepted', allFail, stuck, 'fails 502*, fails 502*, fails 502, -', 3.5],
  ['a caller that exits at startup', allFail, { fault: 'startup', evidence: { startup: 'exited' } }, '-, -, -', 0.2],
  [
    'a server that starts cold',
    ({ index }) => (index >= 3 && index < 6 ? { status: 502 } : {}),
    started,
    'ok, ok, ok',
    5,
  ],
  ['a server that starts, but fails', product({ status: 500 }), started, 'ok, fails 500, ok', 6.5],
  ['a dependency without traffic', healthy, { callee: 'vault', evidence: { matchedPackets: 0 } }, '-, -, -', 3.5],
]

for (const [title, app, model, cells, maxHoldS] of examples)
  void test(`${title} gives "${cells}", and passes without a saved map`, () => {
    const journal = measure(modelledCase(app, model))
    assert.equal(cellsOf(journal), cells)
    assert.equal(journal.verdict, 'pass')
    const { lastNs, healBeganNs } = journal.faults[0]!
    const holdS = sinceMs(BigInt(lastNs), healBeganNs!) / 1000
    assert.ok(holdS <= maxHoldS, `held for ${holdS} s`)
  })

const error = { status: 500 }
const jobs = (during: number | 'until the heal', after = 0): MapModel => ({
  callee: 'broker',
  job: ({ phase }) => ({ before: 0, during, after })[phase],
})
const afterHeal: readonly (readonly [title: string, app: App, model: MapModel, result: RegExp])[] = [
  [
    'errors for 6 s more',
    ({ phase, sinceHealMs }) => (phase !== 'before' && sinceHealMs < 6000 ? error : {}),
    {},
    /^pass [56]\.\d+ s$/,
  ],
  [
    'errors for 11 s more',
    ({ phase, sinceHealMs }) => (phase !== 'before' && sinceHealMs < 11_000 ? error : {}),
    {},
    /^fail .* app-recovery$/,
  ],
  ['errors that begin with the heal', ({ phase }) => (phase === 'after' ? error : {}), {}, /^fail never app-recovery$/],
  ['lasting errors', ({ phase }) => (phase === 'before' ? {} : error), {}, /^fail never app-recovery$/],
  ['lasting slowness', ({ phase }) => (phase === 'before' ? {} : { ms: 2000 }), {}, /^fail never app-recovery$/],
  ['one error in 50', ({ phase, index }) => (phase === 'after' && index % 50 === 0 ? error : {}), {}, /^fail /],
  [
    'reads that keep missing their keys',
    ({ name, phase, index }) => (name === 'product' && phase === 'after' && index % 2 === 0 ? { stale: 'first' } : {}),
    {},
    /^fail .*app-recovery$/,
  ],
  ['a single late error', ({ name, index }) => (name === 'ping' && index === 70 ? error : {}), {}, /^pass /],
  ['jobs that wait for the heal', healthy, jobs('until the heal'), /^pass at once$/],
  ['jobs that stay late', healthy, jobs(9000, 9000), /^fail .* writes-arrive$/],
  ['dropped jobs', healthy, jobs(Infinity), /^fail at once writes-arrive$/],
  ['a worker that stays stuck', healthy, jobs(Infinity, Infinity), /^fail never writes-arrive$/],
]

for (const [title, app, model, result] of afterHeal)
  void test(`the ordinary rules judge ${title}, and the cells show the recovery`, () => {
    const { verdict, mapRow, rules } = measure(modelledCase(app, model))
    const violated = rules.filter(withholdsPass).map(({ id }) => id)
    assert.match([verdict, formatRecovery(mapRow!), ...violated].join(' '), result)
  })

void test('a map allows no lost write, and cannot pass without a final read', () => {
  const verdictWith = (primary: DrillRecord['finalReads']['primary']) =>
    resultOf(measure(withReads(modelledCase(healthy), { primary })), 'rpo').status
  assert.deepEqual([verdictWith({ keys: new Set() }), verdictWith(null)], ['fail', 'unknown'])
})

void test('an overloaded machine makes bad cells unknown, but brief waits for a CPU do not', () => {
  const starved = (record: DrillRecord, waitMs: number) =>
    cellsOf(measure({ ...record, samples: starvedSamples(0, Infinity, waitMs) }))
  assert.equal(starved(modelledCase(product({ ms: 1200 })), 900), 'ok, unknown, ok')
  assert.equal(starved(modelledCase(hang, { workers: 4 }), 900), 'unknown, hangs, unknown')
  assert.equal(starved(modelledCase(hang, { workers: 4 }), 200), 'hangs*, hangs, hangs*')
  assert.equal(starved(modelledCase(healthy, stuck), 900), 'ok, ok, ok, unknown')
})

void test('a dependency is optional only if it was both refused and silent, and its work was observed', () => {
  const needs = (...records: DrillRecord[]) => mapOf(...records).map!.dependencies.map(({ need }) => need)
  const reset = modelledCase(healthy, { fault: 'reset' })
  assert.deepEqual(needs(reset), ['unknown', 'unknown', 'unreached'])
  assert.equal(needs(reset, modelledCase(healthy))[0], 'optional')
  assert.equal(needs(reset, modelledCase(hang))[0], 'optional-until-silent')
  assert.equal(needs(modelledCase(allFail, { fault: 'reset' }))[0], 'required')
  assert.equal(needs(modelledCase(hang))[0], 'unknown')
  const withoutEffect = (['reset', 'silent'] as const).map((fault) =>
    modelledCase(healthy, { fault, callee: 'broker' }),
  )
  assert.equal(needs(...withoutEffect)[1], 'unknown')
  assert.match(
    renderMarkdown(mapOf(...withoutEffect)),
    /worker-broker-silent \(requests work, but the jobs of worker were not observed/,
  )
})

void test('the summaries state the worst weakness first, and fit the screen', () => {
  const job = () => 0
  const journal = mapOf(
    modelledCase(product({ ms: 1000 }), { fault: 'slow', job }),
    modelledCase(healthy, stuck),
    modelledCase(healthy, { fault: 'reset', job }),
    modelledCase(hang, { workers: 4, job }),
  )
  const [worst, second, third] = journal.map!.weaknesses.map(({ summary }) => summary)
  assert.match(
    worst!,
    /cache is silent, every request hangs, although ping and write never use it.*only looks optional/,
  )
  assert.match(second!, /worker is stuck/)
  assert.match(third!, /product takes about 1.00 s; product makes 12 round trips/)
  const text = renderTerminalSummary(journal, { report: 'report', screen: { columns: 60, hasColor: false } })
  assert.deepEqual(
    text.split('\n').filter((line) => line.length > 60),
    [],
  )
  assert.match(text, /No request used vault\./)
  assert.match(
    renderMarkdown(journal),
    /only looks optional.*\| app-cache-silent \| hangs.*estimate.*12 \(about 970 ms\)/s,
  )
})

void test('a map with weaknesses passes, but no report shows a plain PASS', () => {
  const weak = mapOf(modelledCase(hang))
  assert.deepEqual([weak.verdict, weak.exitCode], ['pass', 0])
  assert.match(renderTerminalSummary(weak, { report: '' }), /^WARN .* weakness(es)? found$.*The exit code is 0/ms)
  assert.match(renderTerminalReport(weak, ''), /^WARN /m)
  assert.match(renderMarkdown(weak), /^### ⚠️ .* weakness(es)? found\n/)
  assert.match(renderJunit(weak), /name="weakness 1: app-cache-silent"><skipped message="When app's cache is silent/)
  assert.match(renderTerminalSummary(mapOf(modelledCase(healthy)), { report: '' }), /^PASS .*no weaknesses found/m)
})

void test("a hang states the client's timeout, and a long wait without a hang is a weakness too", () => {
  const worstOf = (app: App): string => mapOf(modelledCase(app)).map!.weaknesses[0]!.summary
  assert.match(worstOf(hang), /product hangs for at least 3.00 s/)
  const withOutlier: App = (request) => product({ ms: request.index % 30 === 12 ? Infinity : 2000 })(request)
  assert.equal(cellsOf(measure(modelledCase(withOutlier))), 'ok, hangs, ok')
  assert.match(worstOf(withOutlier), /product takes about 2.00 s/)
  assert.match(worstOf(product({ ms: 2000 })), /is silent, product takes about 2.00 s/)
})

void test('a worker that waits for a third party is one weakness with one fix', () => {
  const job: MapModel['job'] = ({ phase }) => (phase === 'before' ? 0 : Infinity)
  const journal = mapOf(modelledCase(healthy, { callee: 'broker', isThirdParty: true, job }))
  assert.equal(resultOf(journal.cases![0]!.journal!, 'writes-arrive').status, 'fail')
  assert.equal(journal.map!.weaknesses.length, 1)
  const text = renderTerminalSummary(journal, { report: '' })
  assert.match(text, /Harmful if silent +worker works if calls to broker fail/)
  assert.deepEqual(text.match(/Fix\W+\w+/g), ['Fix: Give'])
})

void test('a map says whose third parties it could not see', () => {
  const journal = mapOf(modelledCase(healthy, {}))
  const discovery = { ...journal.map!.discovery, hiddenLookups: ['app'] }
  const text = renderTerminalSummary({ ...journal, map: { ...journal.map!, discovery } }, { report: '' })
  assert.match(text.replaceAll(/\s+/g, ' '), /Not tested .*The third parties of app are unknown/)
})

void test('a recomputed map must have the same cells', () => {
  const text = JSON.stringify(mapOf(modelledCase(hang)))
  assert.deepEqual(diffJournalResults(JSON.parse(text.replaceAll('had no response', 'hung')), text), [])
  assert.match(
    diffJournalResults(JSON.parse(text.replaceAll('"hangs"', '"ok"')), text).join(),
    /map\.rows\[app-cache-silent\]/,
  )
})

void test('saving is stable, and only a complete map removes entries', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'saved-map-'))
  const file = join(folder.path, 'firedrill-map.yaml')
  const save = (journal: Journal) => saveMap(file, journal).then(() => readFile(file, 'utf8'))
  const slow = (ms: number) => modelledCase(product({ ms }), { fault: 'slow' })
  assert.equal(await readSavedMap(file), undefined)
  const first = await save(mapOf(slow(700), modelledCase(hang)))
  assert.match(first, /^ {2}app-cache-slow: \{ ping: ok, product: ok or slow, write: ok \}$/m)
  assert.equal(await save(mapOf(modelledCase(hang), slow(800))), first)
  assert.equal(await save(mapOf(interrupted(modelledCase(healthy)))), first)
  const fixed = mapOf(modelledCase(healthy))
  const narrowed: Journal = { ...fixed, cases: [...fixed.cases!, { name: 'app-cache-slow', status: 'not-selected' }] }
  assert.equal(await save(narrowed), first.replace('product: hangs', 'product: ok'))
  assert.doesNotMatch(await save(fixed), /app-cache-slow/)

  await writeFile(file, first.replace('product: hangs', 'product: hung'))
  await assert.rejects(readSavedMap(file), /firedrill-map.yaml:\d+.*expected ok, slow, fails or hangs/)
})

void test('a saved defect is a warning, but another defect or a lost write still fails', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'saved-map-'))
  const file = join(folder.path, 'firedrill-map.yaml')
  const drops: MapModel = { callee: 'broker', job: ({ phase }) => (phase === 'during' ? Infinity : 0) }
  assert.match(await saveMap(file, mapOf(modelledCase(healthy, drops))), /known-defects/)
  const saved = (await readSavedMap(file))!
  const same = modelledCase(healthy, { ...drops, saved })
  assert.match(
    renderTerminalSummary(mapOf(same), { report: '' }),
    /WARN.*known defect +In \S+ jobs are lost.*1\..*parts of writes are late or lost/s,
  )
  assert.equal(mapOf(withReads(same, { primary: { keys: new Set() } })).verdict, 'fail')
  const stops: MapModel = { ...drops, saved, job: ({ phase }) => (phase === 'before' ? 0 : Infinity) }
  assert.equal(mapOf(modelledCase(healthy, stops)).verdict, 'fail')
  await saveMap(file, mapOf(modelledCase(healthy, stuck)))
  assert.doesNotMatch(await readFile(file, 'utf8'), /known-defects/)
})

void test('a saved request that does not recover is a warning, but another one fails', () => {
  const saved = {
    'known-defects': { 'app-cache-silent': ['request product does not recover'] },
    cases: { 'app-cache-silent': { ping: 'ok', product: 'ok', write: 'ok' } },
  }
  const verdictIfDown = (request: string) =>
    measure(modelledCase(({ name, phase }) => (name === request && phase === 'after' ? error : {}), { saved })).verdict
  assert.deepEqual([verdictIfDown('product'), verdictIfDown('ping')], ['pass', 'fail'])
})

void test('a read that misses the key of a failed write has not failed', () => {
  const app: App = ({ name, phase, index }) => {
    if (phase !== 'during') return {}
    return { write: { status: 500 }, product: index > 4 ? ({ stale: 'latest' } as const) : {} }[name] ?? {}
  }
  assert.equal(cellsOf(measure(modelledCase(app))), 'ok, ok, fails 500*')
})

const summaryOf = (record: DrillRecord): string =>
  renderTerminalSummary(mapOf(record), { report: '' }).replaceAll(/\s+/g, ' ')

void test('an error page with status 200 is no success', () => {
  const record = modelledCase(healthy, { fault: 'reset' })
  const journal = measure(withChange(record, { request: 'product' }))
  assert.deepEqual([journal.verdict, cellsOf(journal)], ['unknown', 'ok, unknown, ok'])
  assert.match(
    summaryOf(withChange(record, { request: 'product', hasCondition: true })),
    /ok error page ok.*Required app needs cache.*product answered ‹Oops› with status 200. That error page meets/,
  )
})

void test('error pages that counted as writes are no loss, unless they meet a stated condition', () => {
  const record = withObjectives(lossy, { rpo: '0s' })
  assert.equal(measure(withChange(record, {})).verdict, 'unknown')
  for (const change of [{ hasCondition: true }, withoutPart, { request: 'home' }] as const)
    assert.equal(measure(withChange(record, change)).verdict, 'fail')
})

void test("a map quotes the app's error, or else the new error in its log", () => {
  const failing = modelledCase(product({ status: 500, errorText: 'No cache' }))
  assert.match(summaryOf(failing), /When cache failed, product answered "No cache"/)

  const record = modelledCase(healthy, { fault: 'reset' })
  const faultMs = sinceMs(record.originNs, record.faults[0]!.lastNs)
  const errors = [
    { text: 'ERROR routine', bursts: [1, faultMs + 1, faultMs + 2].map((atMs): [number, number] => [atMs, 1]) },
    { text: 'ERROR no cache', bursts: [[faultMs + 1, 1] as [number, number]] },
  ]
  const services = {
    services: [{ name: 'app', sinceMs: 0, log: errors }],
    observed: { fromMs: 0, toMs: faultMs + 9000 },
  }
  assert.match(summaryOf(withEvidence(record, { services })), /without cache, but app logged "ERROR no cache"/)
})

test('a third party has a saved case, and is a new dependency, only if a request uses it', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'firedrill-map-'))
  for (const [callee, isUsed] of [
    ['cache', true],
    ['vault', false],
  ] as const) {
    const dependency = `app -> ${callee}`
    const dependencies = ['app -> cache', 'app -> vault', 'worker -> broker'].filter((other) => other !== dependency)
    const record = modelledCase(healthy, { callee, isThirdParty: true, saved: { dependencies } })
    assert.equal(resultOf(measure(record), 'same-dependencies').status, isUsed ? 'fail' : 'pass')
    const path = join(folder.path, `${callee}.yaml`)
    await saveMap(path, mapOf(record))
    const saved = (await readSavedMap(path))!
    assert.deepEqual([saved.dependencies.includes(dependency), `app-${callee}-silent` in saved.cases], [true, isUsed])
  }
})
