// The page for the person on call, from the steps of a plan to its Markdown.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import { databaseOf } from '#databases/registry.ts'
import { homeNameOf } from '../generation/generate.ts'
import { redactStep } from '#evidence/redaction.ts'
import { renderRecoveryPlan } from './page.ts'
import type { Journal } from '#schema/journal/journal.ts'
import { runbookFile, type SingleStep } from '#schema/runbook/runbook.ts'
import { writeInstructions } from './instructions.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { redactor } from '#util/secrets.ts'

const login = { scheme: 'postgres', user: 'notes', port: 5432, database: 'notes', hasPassword: true }
const topology = {
  entryPoints: { hosts: { a: 'app', b: 'app-b' }, port: 8080 },
  secondRegion: { replicated: ['db'], copies: [], logins: { db: login } },
  instances: [
    { service: 'db', site: 'a' },
    { service: 'db-b', site: 'b' },
  ],
}

/** @param failed the error of the second step, which ends the plan */
function render(steps: readonly object[], failed?: string): string {
  const parsed = runbookFile.shape.failover.parse(steps) as SingleStep[]
  const failover = parsed.map((step) => redactStep(step, redactor(['hunter2'])))
  const record = {
    world: 'shop',
    runbook: { failover },
    evidence: { custom: { containerNames: { 'db-b': 'shop-db-b-1' } } },
  }
  const instructions = writeInstructions({ topology, record } as unknown as AnalysisInput<ComposeTopology>)
  const taken = instructions!.steps.slice(0, failed === undefined ? undefined : 2).map(({ at }, index) => ({
    at,
    kind: 'measured',
    fromMs: 0,
    toMs: 1500,
    failed: index === 1 ? failed : undefined,
  }))
  return renderRecoveryPlan({
    world: 'shop',
    title: 'Lose region a',
    startedAt: '2026-03-01T10:00:00Z',
    verdict: failed === undefined ? 'pass' : 'fail',
    rto: { restoredMs: 9000 },
    topology,
    regions: { instructions, moves: [{ command: 'failover', steps: taken }] },
  } as unknown as Journal)!
}

const promote = { name: 'Promote', exec: { in: 'db-b', command: 'pg_ctl promote', expect: { output: 'promoted' } } }

void test('each step has its command, its check and its time', () => {
  const page = render([promote])
  assert.match(page, /rehearsed on 2026-03-01.* down for 9\.00 s/)
  const lines = ['### 1. Promote', '', '```sh', "docker exec shop-db-b-1 sh -c 'pg_ctl promote'", '```', '']
  lines.push('**Check:** db-b accepts writes.', '', '```sh', 'firedrill region check promoted db-b --world shop', '```')
  lines.push('', '- **Time:** 1.50 s.')
  assert.ok(page.includes(lines.join('\n')), page)
})

void test('a script before the last one in a store is checked only by its result', () =>
  assert.match(
    render([promote, promote]),
    /### 1.*\*\*Check:\*\* It exits with 0, and prints "promoted".*### 2.*check promoted db-b/s,
  ))

void test('each step of the failover and the failback has a command, and a command that checks it', () => {
  const page = render([{ fence: 'a' }, promote, { start: { services: ['app-b'] } }, { drain: 'a' }])
  const steps = page.split(/^### /m).slice(1)
  assert.equal(steps.length, 13)
  for (const step of steps) assert.match(step, /^```sh\n.*^\*\*Check:\*\* .*^```sh\n/ms)
  assert.match(steps[3]!, /`http:\/\/app:8080`/)
})

void test('the check of a drain is deferred if the plan starts the app after it', () => {
  const start = { start: { services: ['app-b'] } }
  assert.match(render([{ drain: 'a' }, start]), /Run this check after the last step/)
  assert.doesNotMatch(render([start, { drain: 'a' }]), /Run this check after the last step/)
})

void test("the failback promotes with the operator's script", () => {
  const { script } = databaseOf(login.scheme).replication!.promotion({ ...login, host: homeNameOf('db') })
  assert.ok(render([{ drain: 'a' }]).includes(script))
})

void test('the page warns of a failed step, and has no time for those after it', () =>
  assert.match(
    render([{ fence: 'a' }, promote, { drain: 'a' }], 'the exit code was 1'),
    /do not rely on this plan.*### 2.*it failed after 1\.50 s: the exit code was 1.*### 3.*not measured/s,
  ))

void test('no step shows a secret', () => {
  const http = { url: 'http://app/?k=hunter2', headers: { 'X-Key': 'hunter2' }, json: { key: 'hunter2' } }
  const page = render([
    { name: 'Use hunter2', notes: 'It is hunter2.', exec: { in: 'db-b', command: 'login hunter2' } },
    { exec: { command: ['login', 'hunter2'], expect: { output: 'hunter2' } } },
    { manual: 'Type hunter2' },
    { http },
    { 'wait-for': { http } },
    { 'wait-for': { prometheus: { url: 'http://monitor', query: 'up{key="hunter2"}', above: 0 } } },
  ])
  assert.doesNotMatch(page, /hunter2/)
})

void test("a step's texts cannot add markup", () => {
  const markup = '<img src=x> [link](http://evil)'
  const page = render([{ name: markup, manual: `# Heading\n\n${markup}` }, promote], markup)
  assert.doesNotMatch(page, /(?<!\\)<img|(?<!\\)\[link\]\(|^# Heading/m)
})

for (const script of ["echo 'a  b' \\\n  \"$0\"\necho '```'", 'cat <<END\n\tindented\nEND\necho done'])
  void test(`a shell gets the script ${JSON.stringify(script)} from the page unchanged`, () => {
    const [, , command] = /^(`{3,})sh\n(.*?)\n\1$/ms.exec(render([{ exec: { in: 'db-b', command: script } }]))!
    const printScript = 'docker() { printf %s "$5"; }'
    assert.equal(execFileSync('sh', ['-c', `${printScript}\n${command}`], { encoding: 'utf8' }), script)
  })

void test("a step's notes keep their lines and their code blocks", () => {
  const notes = 'Call `the lead`.\nThen <b>wait</b>.\n\n```sh\n# check it\n  pg_isready\n```\n- last'
  const lines = ['Call `the lead`.\\', 'Then \\<b\\>wait\\</b\\>.', '', '```sh', '# check it', '  pg_isready', '```']
  const page = render([{ ...promote, notes }])
  assert.ok(page.includes([...lines, '', '\\- last', ''].join('\n')), page)
})

void test('only a step with a redacted secret has a remark about it', () => {
  const page = render([{ exec: { in: 'db-b', command: 'PGPASSWORD=hunter2 psql' } }, promote])
  assert.match(page, /PGPASSWORD=\*{3} psql.*\*\*Redacted:\*\* A secret was replaced.*### 2/s)
  assert.doesNotMatch(page, /### 2.*Redacted/s)
})
