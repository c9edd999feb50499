// Runs whole drills on a simulated stack without epochs.
import assert from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { MockAgent } from 'undici'
import type { Failure } from '#schema/record/evidence.ts'
import { type LoadedRunbook, parseRunbook } from '#plan/runbook/validate.ts'
import { registerStack, stackOf } from '#extensions/registry.ts'
import { FakeHost } from '#test/fixtures/fake-host.ts'
import { plainTopology } from '#test/fixtures/plain-stack.ts'
import { liveFolder } from '#world/host/checkout.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { maintenanceFlag } from '#test/fixtures/maintenance-flag.ts'
import { checksOf, objectivesOf, problemsOf } from '#report/content/rules.ts'
import { resultOf } from '#schema/journal/rules.ts'
import { statusOf } from '#test/fixtures/results.ts'
import { load, simulate, topology } from '#test/fixtures/simulated-world.ts'
import { alwaysApplies, pass, pending, type Rule } from '#judge/rules/rule.ts'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import type { Observer } from '#extensions/observer.ts'
import { sinceMs } from '#schema/nanoseconds.ts'
import type { Progress } from '#extensions/progress.ts'
import { renderPlan } from './dry-run.ts'
import { type DrillOptions, runDrill } from './run-drill.ts'
import { recomputeDrill } from './stored/recompute.ts'
import type { Runbook } from '#schema/runbook/runbook.ts'

async function drill(
  fields: object,
  claimants = ['db1'],
  host?: FakeHost,
  readStores?: () => readonly Failure[],
  options: Partial<DrillOptions> = {},
) {
  const { world, fake, lost } = simulate(options.loaded?.runbook.topology ?? topology, claimants, host, readStores)
  const result = await drillIn(world, load(fields), options)
  if (!host?.isDockerDown) assert.deepEqual([...fake.ledger, ...fake.links], [])
  return { ...result, lost }
}

async function drillIn(world: ContainerWorld, loaded: LoadedRunbook, options: Partial<DrillOptions> = {}) {
  const drillsFolder = await mkdtemp(join(tmpdir(), 'drills-'))
  await using cleanup = new AsyncDisposableStack()
  for (const path of [drillsFolder, liveFolder(world.name)])
    cleanup.defer(() => rm(path, { recursive: true, force: true }))
  const { journal, folder } = await runDrill({
    world,
    loaded,
    drillsFolder,
    seed: 1,
    command: 'firedrill run redis.yaml --topology redis/ha.yaml --set login=redis'.split(' '),
    progress: { step: (_title, work) => work(() => {}) },
    approve: () => Promise.resolve(true),
    signal: new AbortController().signal,
    ...options,
  })
  for (const parent of [folder, liveFolder(world.name)])
    for (const file of await readdir(parent, { withFileTypes: true }))
      if (file.isFile()) assert.ok(!(await readFile(join(parent, file.name), 'utf8')).includes('s3cret'), file.name)
  assert.deepEqual((await recomputeDrill(drillsFolder, folder)).different, [])
  return { journal, timeline: await readFile(join(folder, 'timeline.ndjson'), 'utf8') }
}

const cut = { fault: { id: 'cut', kind: 'partition', target: 'region of primary' } }
const waitFor = (event: string, within = '60s') => ({ 'wait-for': { event, within } })
const promote = {
  exec: { in: 'a standby', command: ['promote', 'postgres://me:url-s3cret@db2'], expect: { output: 'promoted' } },
}
const failback = { action: 'failback', skipped: 'unsupported' }

void describe('a drill without epochs', { concurrency: true }, () => {
  void test('takes the chosen standby after the lead-in', async () => {
    const method = [
      { hold: '100ms' },
      { fault: { ...cut.fault, target: 'region of a standby' } },
      { hold: '3s' },
      { heal: 'cut' },
    ]
    const { journal } = await drill({ method }, undefined, undefined, undefined, { targetChoice: 1, leadInMs: 2000 })
    assert.partialDeepStrictEqual(journal.faults, [{ target: 'region ap-southeast-2', members: ['db3 (standby)'] }])
    assert.ok(BigInt(journal.steps[0]!.fromNs) - BigInt(journal.originNs!) >= 2_000_000_000n)
  })

  void test('fails over with a script, records the role and finds the lost writes', async () => {
    const method = [
      cut,
      promote,
      waitFor('failover-complete'),
      waitFor('steady'),
      { heal: 'cut' },
      waitFor('resynced'),
      failback,
    ]
    const { journal, lost, timeline } = await drill({ method })
    assert.equal(journal.interruption, null)
    assert.partialDeepStrictEqual(journal.faults, [
      { target: 'region us-east-1', requestedTarget: 'region of primary', isolatedAreas: ['us-east-1'] },
    ])
    assert.equal(journal.command, "firedrill run redis.yaml --topology redis/ha.yaml --set 'login=***'")
    assert.ok(lost.size > 0)
    const [read] = journal.beforeHeal ?? []
    assert.ok(read !== undefined && read.missing > 0 && read.missing === read.missingAtEnd, JSON.stringify(read))
    assert.partialDeepStrictEqual(journal.rules, [{ id: 'earlier-data-survives', status: 'pass' }])
    assert.deepEqual(new Set(journal.lost['database']?.map(({ id }) => id)), lost)
    assert.equal(journal.steps.at(-1)?.skipped, 'unsupported')
    assert.match(timeline, /completed on db2.eu-central-1: ‹promoted with \*\*\*/)
  })

  void test('fails if only the second data set loses writes', async () => {
    const fields = { objectives: { rpo: '0s' }, method: [cut, promote, { hold: '1s' }, { heal: 'cut' }] }
    const split = { ...topology, isSplit: true }
    const { journal, lost } = await drill(fields, undefined, undefined, undefined, { loaded: load(fields, split) })
    assert.partialDeepStrictEqual(journal, {
      verdict: 'fail',
      interruption: null,
      dataSets: {
        first: { seed: 1, rpo: { database: { lostCount: 0 } } },
        second: { seed: 2, verdict: 'fail', rpo: { database: { lostCount: lost.size } } },
      },
    })
    assert.notEqual(journal.dataSets?.['first']?.verdict, 'fail')
  })

  void test('heals a permanent fault only after the load and the final reads', async () => {
    const fault = { ...cut.fault, kind: 'power-loss', permanent: true }
    const { journal } = await drill({ method: [{ fault }, promote, waitFor('failover-complete')] })
    assert.equal(journal.interruption, null)
    assert.ok(BigInt(journal.faults[0]!.healBeganNs!) > BigInt(journal.steps.at(-1)!.toNs))
    assert.partialDeepStrictEqual(journal.rules, [{ id: 'permanent-faults-healed', status: 'pass' }])
  })

  void test('counts neither the claim nor the acks of a primary that is cut off', async () => {
    const { journal } = await drill({
      method: [cut, { parallel: [waitFor('failover-complete', '1s'), waitFor('write-acked', '1s')] }],
    })
    assert.match(journal.interruption ?? '', /no member has taken over from db1/)
    assert.match(journal.interruption ?? '', /no new write has been acked/)
  })

  void test('counts a switchover by HTTP once, and skips the heal of a skipped fault', async () => {
    const http = {
      method: 'POST',
      url: 'http://primary:8008/switchover',
      headers: { Authorization: 'Bearer http-s3cret' },
    }
    const onHost = { exec: { command: 'echo $FIREDRILL_PRIMARY $FIREDRILL_WORLD', expect: { output: 'db2 test-' } } }
    const method = [
      { ...cut, skipped: 'unsupported' },
      { heal: 'cut' },
      { http },
      onHost,
      waitFor('failover-complete'),
      onHost,
      waitFor('failover-complete', '1ms'),
    ]
    const { journal } = await drill({ method })
    assert.equal(journal.steps[1]?.skipped, 'unsupported')
    assert.equal(
      journal.steps.findIndex(({ failed }) => failed !== null),
      6,
      journal.interruption ?? '',
    )
  })

  void test('refuses a role with two primaries, and heals earlier faults', async () => {
    const { journal } = await drill(
      { method: [{ fault: { ...cut.fault, id: 'first', target: 'region us-east-1' } }, cut] },
      ['db1', 'db2'],
    )
    assert.match(journal.interruption ?? '', /drill.yaml:7:5: 2 members claim to be primary/)
    assert.equal(journal.faults.length, 1)
  })

  const onHost = (command: string, fields = {}) => ({ exec: { in: 'db2', command: [command], ...fields } })
  for (const [command, part] of [
    ['kill-docker', 'Docker'],
    ['unplug', 'uplink'],
  ] as const)
    void test(`ends as unknown when the ${part} of a host stops responding`, async () => {
      const fields = {
        objectives: { rpo: '0s' },
        method: [onHost(command), { hold: '1h' }],
        rollback: [waitFor('resynced', '1h'), onHost('true')],
      }
      const { journal } = await drill(fields, ['db1'], new FakeHost())
      assert.equal(journal.verdict, 'unknown', JSON.stringify(problemsOf(journal)))
      assert.equal(journal.interruption, `host lab-2 became unreachable: its ${part} does not respond`)
      assert.partialDeepStrictEqual(journal.steps.at(-1), { at: 'rollback[1]', failed: null })
    })

  for (const [verdict, problems] of [
    ['fail', []],
    ['unknown', [{ reason: 'db1 is unreachable', isSystemAtFault: true }]],
  ] as const)
    void test(`lost writes give ${verdict} if a host is lost with ${problems.length} stores unread`, async () => {
      const host = new FakeHost()
      const fields = { objectives: { rpo: '0s' }, method: [cut, { hold: '1s' }, { heal: 'cut' }] }
      const { journal } = await drill(fields, ['db1'], host, () => {
        host.isDockerDown = true
        return problems
      })
      assert.deepEqual([journal.verdict, objectivesOf(journal)[0]?.status === 'fail'], [verdict, verdict === 'fail'])
    })

  void test('names the host first when a fault cannot reach its Docker', async () => {
    const kill = { fault: { id: 'kill', kind: 'container-kill', target: 'db1.us-east-1' } }
    const { journal } = await drill({ method: [onHost('kill-docker'), kill] }, ['db1'], new FakeHost())
    assert.equal(journal.verdict, 'unknown')
    assert.match(journal.interruption ?? '', /^host lab-2 became unreachable/)
  })

  void test('measures a planned host loss as a fault, and starts its containers again', async () => {
    const loss = onHost('power-off', { 'loses-host': 'lab-2' })
    const method = [
      loss,
      promote,
      waitFor('failover-complete'),
      waitFor('steady'),
      onHost('power-on'),
      { heal: 'lab-2' },
      waitFor('steady'),
    ]
    const { journal } = await drill({ method, objectives: { rto: '60s' } }, ['db1'], new FakeHost())
    assert.partialDeepStrictEqual(journal.incidents[0], { id: 'lab-2', cause: 'fault' })
    assert.partialDeepStrictEqual(journal.faults, [{ outside: false, isolatedAreas: ['us-east-1'] }])
    assert.deepEqual(
      // The simulated clients have no clock.
      checksOf(journal).filter(({ status, kind, id }) => kind !== 'safety' && id !== 'one-clock' && status !== 'pass'),
      [],
    )
    // A real stall of this process can make the status unknown.
    assert.partialDeepStrictEqual(objectivesOf(journal), [{ id: 'rto', parts: [{ subject: 'lab-2' }] }])
    assert.notEqual(objectivesOf(journal)[0]?.status, 'fail')
  })

  void test('reports a real path that becomes longer than its link', async () => {
    const { journal } = await drill({ method: [onHost('delay')] }, ['db1'], new FakeHost())
    assert.partialDeepStrictEqual(journal.rules, [{ id: 'link-delays', status: 'unknown' }])
  })

  const url = 'http://db1:8008/metrics'
  for (const [probe, status, reason] of [
    [{ prometheus: { url, metric: 'lag', above: 7 } }, 'pass', /no condition was met/],
    [{ prometheus: { url, metric: 'lag', above: 5 } }, 'fail', /the value was 7/],
    [{ prometheus: { url: 'http://db1:8008', query: 'up', below: 1 } }, 'fail', /the value was 0/],
    [{ prometheus: { url, metric: 'typo', above: 5 } }, 'unknown', /could not be evaluated/],
    [{ http: { url, expect: { status: 204 } } }, 'fail', /200 instead of 204/],
    [{ http: { url: 'http://typo' }, for: '1h' }, 'unknown', /never passed/],
  ] as const)
    void test(`a probe gives ${status}: ${reason.source}`, async () => {
      const hold = status === 'pass' || 'for' in probe ? '1ms' : '60s'
      const { journal } = await drill({ 'abort-when': { probes: [probe] }, method: [{ hold }] })
      const check = resultOf(journal, 'abort-conditions')
      assert.match(check.reason, reason)
      assert.equal(check.status, status)
    })
})

void describe('a wait for an alert', { concurrency: true }, () => {
  const query = 'ALERTS{alertstate="firing"}'

  /** @param stateOf the state of the alert on a simulated Prometheus server, which runs on `monitor` */
  async function drillWithAlert(monitor: string, stateOf: (isCut: boolean) => string, within = '60s') {
    const { world, fake } = simulate(topology, ['db1'])
    const reply = ({ path }: { path: string }) => {
      const isSelected = decodeURIComponent(path).includes(stateOf(fake.links.length > 0))
      return { data: { result: isSelected ? [{ value: [1, '1'] }] : [] } }
    }
    const tunnels = world.gateway.tunnels as MockAgent
    tunnels.get(`http://${monitor}:9090`).intercept({ path: /query/ }).reply(200, reply).persist()
    tunnels
      .get(`http://${monitor}:9090`)
      .intercept({ path: /runtimeinfo/ })
      .reply(404, '')
      .persist()
    const alert = { 'wait-for': { prometheus: { url: `http://${monitor}:9090`, query, above: 0 }, within } }
    const { journal } = await drillIn(world, load({ method: [cut, alert, promote, { heal: 'cut' }] }))
    return { ...resultOf(journal, 'alert-fires'), faults: journal.faults }
  }
  const firesWhenCut = (isCut: boolean): string => (isCut ? 'firing' : 'inactive')

  void test('passes if a monitor in another region fires', async () => {
    assert.equal((await drillWithAlert('db2.eu-central-1', firesWhenCut)).status, 'pass')
  })

  void test('does not count an alert in the region that is cut off', async () => {
    const { status, reason } = await drillWithAlert('db1.us-east-1', firesWhenCut, '500ms')
    assert.equal(status, 'fail')
    assert.match(reason, /was lost with region us-east-1/)
  })

  for (const state of ['firing', 'pending'])
    void test(`injects no fault if the alert is already ${state}`, async () => {
      const result = await drillWithAlert('db2.eu-central-1', (isCut) => (isCut ? 'firing' : state), '500ms')
      assert.partialDeepStrictEqual([result.status, result.faults.length], ['fail', 0])
    })
})

void test('a dry run shows roles, expectations and skipped steps, but no passwords', () => {
  const commands = [
    'curl -u me:s3cret1 db',
    'redis-cli -a s3cret2',
    'mysql -ps3cret3',
    "PGPASSWORD='x1-s3cret4' psql",
    'curl db?token=s3cret5',
  ]
  const plan = renderPlan(
    load({ method: [cut, promote, failback, ...commands.map((command) => ({ exec: { command } }))] }),
  )
  assert.match(plan, /for example region us-east-1.*output contains "promoted".*skipped: unsupported/s)
  assert.doesNotMatch(plan, /s3cret/)
})

void describe('a fault kind of a plug-in', { concurrency: true }, () => {
  const stack = stackOf(topology)
  before(() => registerStack({ ...stack, faults: [maintenanceFlag] }))
  after(() => registerStack(stack))

  function loadFlagDrill(fields: string, on = topology): LoadedRunbook {
    const text = `title: Maintenance
load: { rate: 15/s, reads: 0 }
steady-state-hypothesis: { success-rate: '>= 95%' }
method:
  - fault: { id: flag, target: a standby, ${fields} }
  - hold: 2s
  - heal: flag
`
    return {
      name: 'flag',
      file: 'flag.yaml',
      runbook: parseRunbook('flag.yaml', text, { topology: on, set: [], canApprove: false }),
    }
  }

  async function drillFlag({ isWritable }: { readonly isWritable: boolean }) {
    const { world, fake } = simulate(topology, ['db1'])
    const [files, changes] = [new Set<string>(), [] as string[]]
    fake.onExec = (container, [program, path]) => {
      const file = `${container}:${path}`
      if (program === 'touch' || program === 'rm') changes.push(`${program} ${file}`)
      if (program === 'touch' && isWritable) files.add(file)
      if (program === 'rm') files.delete(file)
      return program === 'ls' && files.has(file) ? file : ''
    }
    const { journal } = await drillIn(world, loadFlagDrill('kind: maintenance-flag'))
    assert.deepEqual(fake.ledger, [])
    return { journal, changes }
  }

  void test('is validated like a built-in kind', () => {
    assert.throws(() => loadFlagDrill('kind: maintenance-flag, path: x'), /:5:\d+: .*path: expected an absolute path/)
    assert.throws(() => loadFlagDrill('kind: maintenance-flag, paht: /x'), /did you mean "path"/)
    assert.throws(() => loadFlagDrill('kind: maintenance-flog'), /did you mean "maintenance-flag"/)
    assert.throws(() => loadFlagDrill('kind: maintenance-flag', plainTopology), /plain stack does not support/)
  })

  void test('is injected, verified and healed', async () => {
    const { journal, changes } = await drillFlag({ isWritable: true })
    assert.deepEqual(changes, ['touch db2.eu-central-1:/tmp/maintenance', 'rm db2.eu-central-1:/tmp/maintenance'])
    assert.equal(journal.faults[0]?.proof, 'db2.eu-central-1 has the flag')
    assert.match(journal.faults[0]?.healProof ?? '', /^no flag is left/)
    assert.equal(statusOf(journal, 'faults-active'), 'pass')
  })

  void test('fails its step if it has no effect', async () => {
    const { journal } = await drillFlag({ isWritable: false })
    assert.match(journal.steps.find(({ kind }) => kind === 'fault')?.failed ?? '', /has no flag/)
  })
})

void describe("a plug-in's observer and rule", { concurrency: true }, () => {
  const neededMs = 20_000
  const observer: Observer = {
    start: async ({ world, originNs }) => ({
      read: async () => ({ custom: { observedMs: sinceMs(originNs, await world.wan.clockNs()) } }),
    }),
  }
  const rule: Rule<AnalysisInput> = {
    id: 'long-observation',
    kind: 'liveness',
    summary: 'The observer runs for long enough.',
    remedy: 'Wait.',
    excusedBy: [],
    notApplicable: alwaysApplies,
    judge({ record }) {
      const isEnough = record.runbook.title !== 'Never' && Number(record.evidence.custom?.['observedMs']) >= neededMs
      return isEnough ? pass('observed') : pending('needs more evidence')
    },
  }
  const stack = stackOf(topology)
  before(() => registerStack({ ...stack, observers: [observer], rules: [rule] }))
  after(() => registerStack(stack))

  const loaded = load({ method: [{ hold: '1ms' }] })
  const withPlan = (plan: Partial<Runbook>) => ({ ...loaded, runbook: { ...loaded.runbook, ...plan } })
  const stepProvider = { attach: () => {}, conduct: async () => {}, save: async () => undefined }
  const commands: Record<string, Partial<DrillOptions>> = {
    'a runbook': { loaded },
    'a game day': { loaded: withPlan({ traits: { hasUnplannedSteps: true } }), stepProvider },
    'a watch that the user has ended': {
      loaded: withPlan({ traits: { infersIncidents: true } }),
      finish: AbortSignal.abort(),
    },
    'a plan without a sample': {
      loaded: withPlan({ omittedRules: { 'stable-at-end': 'omitted' } }),
    },
  }
  for (const [name, options] of Object.entries(commands))
    void test(`keep the load of ${name} running until the rule has its evidence`, async () => {
      const { journal } = await drillIn(simulate(topology, ['db1']).world, loaded, options)
      assert.equal(statusOf(journal, rule.id), 'pass')
    })

  void test('leave the verdict unknown if the drill ends first', async () => {
    const ending = new AbortController()
    const note = (text: string) => text === 'needs more evidence' && ending.abort(new Error('interrupted'))
    const options = { signal: ending.signal, progress: { step: (_title, work) => work(note) } satisfies Progress }
    const { journal } = await drill(
      { title: 'Never', method: [{ hold: '1ms' }] },
      undefined,
      undefined,
      undefined,
      options,
    )
    assert.partialDeepStrictEqual(resultOf(journal, rule.id), { status: 'unknown', reason: 'needs more evidence' })
  })
})
