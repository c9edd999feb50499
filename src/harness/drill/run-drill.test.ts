// Runs whole drills on a stack without epochs. Its database and clients are simulated on the fake WAN's clock.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { MockAgent } from 'undici'
import type { Failure } from '#schema/evidence.ts'
import { type LoadedRunbook, parseRunbook } from '#harness/runbook/validate.ts'
import type { Stack } from '#harness/stack.ts'
import { dataSetsOf, registerStack, stackOf } from '#harness/registry.ts'
import { areasOf } from '#schema/layout.ts'
import { type LoadPlan, type Operation, operation } from '#schema/operation.ts'
import { referenceRunbookSchema } from '#test/fixtures/reference-runbook.ts'
import { arrivals } from '#util/arrivals.ts'
import { FakeHost, withRemoteHost } from '#test/fixtures/fake-host.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { plainRecord } from '#test/fixtures/plain-histories.ts'
import { plainStack, plainTopology } from '#test/fixtures/plain-stack.ts'
import { liveFolder } from '#world/host/checkout.ts'
import { redactor } from '#util/secrets.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { maintenanceFlag } from '#test/fixtures/maintenance-flag.ts'
import type { Topology } from '#schema/topology.ts'
import type { Area } from '#schema/sites.ts'
import { renderPlan } from './plan.ts'
import { type DrillOptions, runDrill } from './run-drill.ts'
import { recomputeDrill } from './recompute.ts'
import { checksOf, findingsOf, objectivesOf, problemsOf } from '#harness/report/rules.ts'
import { resultOf } from '#schema/rules.ts'
import { statusOf } from '#test/fixtures/results.ts'

const topology = { ...plainTopology, stack: 'simulated' }
const areas = areasOf(topology)
const adapters = new WeakMap<
  ContainerWorld,
  Required<Pick<Stack, 'problems' | 'roles' | 'findWrites' | 'beginDrill'>>
>()
registerStack({
  ...plainStack,
  name: topology.stack,
  dataSets: (own) => {
    if (!('isSplit' in own)) return plainStack.dataSets(own)
    return [
      { name: 'first', topology: own, controlPort: 9000, areas: areas.slice(1) },
      { name: 'second', topology: own, controlPort: 9100, areas: areas.slice(0, 1) },
    ]
  },
  problems: (world, ...rest) => adapters.get(world)!.problems(world, ...rest),
  roles: (world, ...rest) => adapters.get(world)!.roles(world, ...rest),
  findWrites: (world, ...rest) => adapters.get(world)!.findWrites(world, ...rest),
  beginDrill: (world, ...rest) => adapters.get(world)!.beginDrill(world, ...rest),
})

function load(fields: object, own = topology): LoadedRunbook {
  const hypothesis = { 'success-rate': '>= 95%', p99: '<= 1s' }
  const parsed = referenceRunbookSchema.parse({
    title: 'A drill',
    load: { rate: '15/s', reads: 0, from: areas },
    'steady-state-hypothesis': hypothesis,
    ...fields,
  })
  const locations = { 'method[1]': 'drill.yaml:7:5' }
  return { name: 'drill', locations, runbook: { ...parsed, topology: own } } as unknown as LoadedRunbook
}

/** A partition cuts off db1, which keeps acknowledging its own area's writes and loses them. `promote` promotes db2. */
function simulate(own: Topology, claimants: string[], host?: FakeHost, readStores = (): readonly Failure[] => []) {
  const fake = createFakeWorld(host ? withRemoteHost(own) : own)
  const portOf = (area: Area) => dataSetsOf(own).find((dataSet) => dataSet.areas.includes(area))!.controlPort
  const plans = new Map<string, LoadPlan>()
  const isCut = (): boolean => fake.links.length > 0 || host?.isSilent === true
  const [stored, lost] = [new Set<string>(), new Set<string>()]
  const log: Operation[] = []
  const state = { plan: null as LoadPlan | null, untilNs: null as bigint | null, doneNs: 0n }
  fake.wanState.tickNs = 100_000_000n
  fake.wanState.onTick = (nowNs) => {
    const { plan, untilNs, doneNs } = state
    state.doneNs = untilNs ?? nowNs
    if (plan === null) return
    for (const area of areas)
      for (const { seq, offsetNs } of arrivals(topology, plans.get(`client.${area}:${portOf(area)}`)!, area)) {
        const atNs = BigInt(plan.startNs) + offsetNs
        if (atNs >= state.doneNs) break
        if (atNs < doneNs) continue
        const key = `${plan.drill}-${area}-${seq}`
        const store = isCut() && area === areas[0] ? lost : !isCut() || claimants.includes('db2') ? stored : null
        store?.add(key)
        const times = { intendedNs: `${atNs}`, startedNs: `${atNs}`, sentNs: `${atNs}`, doneNs: `${atNs + 1000n}` }
        const empty = { status: null, id: null, node: null, epoch: null, reason: null }
        log.push(
          operation.parse({ area, seq, kind: 'write', key, outcome: store ? 'ok' : 'failed', ...times, ...empty }),
        )
      }
  }
  const promote = (): string => {
    claimants.splice(0, Infinity, ...(isCut() ? ['db1'] : []), 'db2')
    return 'promoted with stack-s3cret'
  }
  const logOf = (host: string): readonly Operation[] => log.filter(({ area }) => host === `client.${area}`)
  const tunnels = new MockAgent()
  tunnels.disableNetConnect()
  for (const area of areas)
    tunnels
      .get(`http://client.${area}:${portOf(area)}`)
      .intercept({ path: /operations/ })
      .reply(({ path }) => {
        const own = logOf(`client.${area}`)
        const headers = { 'x-run': 'run', 'x-first': '0', 'x-next': `${own.length}`, 'x-end': `${own.length}` }
        const data = own
          .slice(Number(path.split('=')[1]))
          .map((each) => JSON.stringify(each))
          .join('\n')
        return { statusCode: 200, data, responseOptions: { headers } }
      })
      .persist()
  const api = tunnels.get('http://db1.us-east-1:8008')
  api
    .intercept({ path: '/switchover', method: 'POST', headers: { authorization: 'Bearer http-s3cret' } })
    .reply(200, promote)
  api.intercept({ path: '/metrics' }).reply(200, 'lag_total 99\nlag{to="a b"} 1\nlag{to="c"} 7 1700000000\n').persist()
  api
    .intercept({ path: '/api/v1/query?query=up' })
    .reply(200, { data: { result: [{ value: [1, '0'] }] } })
    .persist()
  const control: ContainerWorld['gateway']['control'] = async (host, { method, port, path, body, reply }) => {
    if (path === '/markers') {
      stored.add(`marker-${host}`)
      return reply.parse([{ ...plainRecord().operations[0], key: `marker-${host}` }])
    }
    if (method === 'POST' && path === '/load') {
      state.plan = body as LoadPlan
      plans.set(`${host}:${port}`, state.plan)
    }
    if (path === '/load/end') state.untilNs = BigInt((body as { untilNs: string }).untilNs)
    if (state.untilNs !== null) fake.wanState.onTick?.(state.untilNs)
    const done = logOf(host).length
    const running = state.plan !== null && state.untilNs === null
    return reply.parse({ running, planned: done, done, inFlight: 0, run: 'run', drill: state.plan?.drill })
  }
  const local: ContainerWorld = {
    ...fake,
    name: `test-${randomUUID().slice(0, 8)}`,
    redact: redactor(['stack-s3cret', 'redis']),
    gateway: { ...fake.gateway, tunnels, control },
    exec: async (target, argv) =>
      argv[0] === 'promote' ? { exitCode: 0, stdout: promote(), stderr: '' } : fake.exec(target, argv),
  }
  const world = host?.attach(local) ?? local
  const members = topology.regions.map((site, index) => ({ site, service: `db${index + 1}` }))
  adapters.set(world, {
    problems: async () => (isCut() ? ['db1 is cut off'] : []),
    roles: async () => ({
      members: members.map((each) => ({ ...each, role: claimants.includes(each.service) ? 'primary' : 'standby' })),
    }),
    findWrites: async (_world, _dataSet, regions) =>
      isCut() && !regions.includes(topology.home) ? [...stored] : [...stored, ...lost],
    beginDrill:
      async () =>
      async ({ lostRegions }) => {
        assert.deepEqual(lostRegions, fake.ledger.some(({ kind }) => kind === 'power-loss') ? [topology.home] : [])
        return { finalReads: { primary: { keys: stored }, derived: {} }, readFailures: readStores() }
      },
  })
  return { world, fake, lost }
}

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
    assert.doesNotMatch(JSON.stringify(findingsOf(journal)), /Only one standby/)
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

void test('a dry run shows roles, expectations and skipped steps, but no passwords', () => {
  const commands = [
    'curl -u me:s3cret1 db',
    'redis-cli -a s3cret2',
    'mysql -ps3cret3',
    "PGPASSWORD='x1-s3cret4' psql",
    'curl db?token=s3cret5',
  ]
  const plan = renderPlan(
    load({ owner: 'SRE', method: [cut, promote, failback, ...commands.map((command) => ({ exec: { command } }))] }),
  )
  assert.match(plan, /owner +SRE.*for example region us-east-1.*output contains "promoted".*skipped: unsupported/s)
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
