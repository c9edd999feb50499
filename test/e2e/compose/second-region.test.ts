// An unmodified one-region app loses its region, fails over to a generated one by its team's plan, and fails back.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseDocument, type YAMLSeq } from 'yaml'
import { resultOf } from '#schema/journal/rules.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import { regionA } from '#features/second-region/topology.ts'
import { AttachmentsApp } from '#test/rigs/second-region.ts'

const ownScript = "PGPASSWORD=not-a-real-secret psql -h localhost -U notes -c 'SELECT pg_promote()'"

/** Enables the wait for the alert that the written plan suggests, and replaces the promotion. */
function editPlan(written: string): string {
  const plan = parseDocument(written.replaceAll(/^ {2}# (?=- wait-for:| {4})/gm, '  '))
  const { failover } = plan.toJS() as { failover: { name?: string }[] }
  const index = failover.findIndex(({ name }) => name === 'Promote db-b')
  const steps = plan.get('failover') as YAMLSeq
  steps.set(index, { name: 'Run our promotion', exec: { in: 'db-b', command: ownScript } })
  plan.setIn(['parameters', 'decision', 'default'], '1s')
  return String(plan)
}

/** The times of the evaluations at which the alert was firing, according to Prometheus itself. */
async function readFiringTimesMs(app: AttachmentsApp): Promise<readonly number[]> {
  const url = `http://prometheus:9090/api/v1/query?query=${encodeURIComponent('ALERTS{alertstate="firing"}[1h]')}`
  const script = 'fetch(process.argv[1]).then((response) => response.text()).then(console.log)'
  const [reply] = await app.exec({ site: regionA, service: 'app' }, ['node', '-e', script, url])
  const { data } = JSON.parse(reply!) as { data: { result: { values: [seconds: number, value: string][] }[] } }
  return data.result.flatMap(({ values }) => values.map(([seconds]) => 1000 * seconds))
}

void test("a team's plan begins with its alert, counts each write without a row or a file as lost, and fails back", async (context) => {
  const app = new AttachmentsApp(context)
  // This tag exists, but has no app. Both regions work only if they run the build.
  app.write('compose.yaml', app.read('compose.yaml').replace('  app:\n', '  app:\n    image: firedrill-debian\n'))
  const monitor = 'services:\n  prometheus:\n    build: ../../pitfalls/lost-monitor\n'
  app.write('compose.yaml', app.read('compose.yaml').replace('services:\n', monitor))
  app.set('outside', ['prometheus'])
  await app.firedrill(0, 'plan')
  const edited = editPlan(app.read('recovery-plan.yaml'))
  app.write('recovery-plan.yaml', edited)
  assert.match(await app.firedrill(3, 'plan'), /--yes/)
  assert.equal(app.read('recovery-plan.yaml'), edited)

  const journal = await app.drill(0, 'region-loss')
  await app.assertFailedBack(journal)
  const phases = journal.incidents[0]!.diagnosis!.phases.map(({ name }) => name)
  for (const phase of ['detection', 'decision (assumed)', 'promotion', 'app start'])
    assert.ok(phases.includes(phase), phase)
  assert.deepEqual(
    journal.regions!.standby!.map(({ service, memoryBytes }) => `${service} ${memoryBytes > 0}`).toSorted(),
    ['app-copy-b true', 'db-b true'],
  )
  assert.match(
    app.read('drills/latest/report.md'),
    /The app's state.*Steps of the failover.*\| detection \|.*\| assumed \|.*Run our promotion.*Steps of the failback.*lost no acknowledged write/s,
  )
  const detectionMs = journal.regions!.moves[0]!.steps[0]!.toMs
  const faultMs = Date.parse(journal.startedAt) + sinceMs(BigInt(journal.originNs!), journal.faults[0]!.firstNs)
  const alertMs = (await readFiringTimesMs(app)).find((atMs) => atMs > faultMs)! - faultMs
  context.diagnostic(`the alert fired after ${alertMs} ms, and the measured detection is ${detectionMs} ms`)
  assert.ok(Math.abs(alertMs - detectionMs) <= 2000)
  for (const rule of ['alert-fires', 'plan-works']) assert.equal(resultOf(journal, rule).status, 'pass', rule)
  assert.match(await app.firedrill(0, 'report'), /largest\s+store\s+had\s+[\d.]+\s+MB/)
  assert.match(await app.firedrill(0, 'report', '--verbose'), /Time spent: [\d.]+ s\n.* s {2}Request a failback\n/s)
  const page = app.read('drills/latest/recovery-plan.md')
  assert.match(page, /AppDown.*Run our promotion\n\n```sh\ndocker exec .*psql -h localhost -U notes -c /s)
  const failover = page.split('## Fail back')[0]!
  assert.equal(failover.match(/\*\*Time:\*\* \d/g)?.length, failover.match(/^### /gm)!.length, page)
  assert.doesNotMatch(page, /not-a-real/)
  assert.ok(journal.rpo['database']!.copyAgeMs! > 0)
  assert.match(resultOf(journal, 'rpo').target!, /^at most 7\.00 s/, 'the interval of the copies, and 5 s')
  // The home page, the setup's note, and a marker of the case at rest.
  assert.match(resultOf(journal, 'pages-survive').reason, /^all 3 compared pages still work/)
  const verified = journal.state!.rows.filter(({ state }) => state === 'verified').map(({ location }) => location)
  assert.deepEqual(verified, ['db', 'app:/static', 'app:/tmp/attachments', 'app'])
})
