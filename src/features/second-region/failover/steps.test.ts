// Writing a recovery plan, and loading it into the runbooks that fail over.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { parse } from 'yaml'
import { loadRunbook, type ValidateOptions } from '#plan/runbook/validate.ts'
import { loadTopology } from '#plan/topology/topology-file.ts'
import { redactRunbook, runbookRedactor } from '#evidence/redaction.ts'
import { loadDefinition } from '#compose/load/definition.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

const stores = {
  postgres: { image: 'postgres:17', user: 'postgres', variable: 'POSTGRES_PASSWORD' },
  mysql: { image: 'mysql:8.4', user: 'root', variable: 'MYSQL_ROOT_PASSWORD' },
  mariadb: { image: 'mariadb:11', user: 'root', variable: 'MARIADB_ROOT_PASSWORD' },
  redis: { image: 'redis:7', user: '', variable: 'REDIS_PASSWORD' },
}

interface ProjectSettings {
  readonly plan?: string
  readonly topology?: object
  readonly scheme?: keyof typeof stores
  readonly user?: string
  readonly password?: string
}

function createProject(context: TestContext, settings: ProjectSettings = {}) {
  const { plan, scheme = 'postgres', user = stores[scheme].user, password = 'hunter2' } = settings
  const { image, variable } = stores[scheme]
  const services = { db: { image, environment: { [variable]: password } }, app: { image: 'shop' } }
  const topology = {
    compose: 'docker-compose.yml',
    dependencies: { db: { url: `${scheme}://${user}:${password}@db/${scheme === 'redis' ? '' : 'notes'}` } },
    workload: { write: { put: 'http://app:8080/notes/{key}' } },
    ...settings.topology,
  }
  const files = { 'docker-compose.yml': JSON.stringify({ services }), 'topology.yaml': JSON.stringify(topology) }
  const file = join(writeProject(context, files), 'topology.yaml')
  const planFile = join(dirname(file), 'recovery-plan.yaml')
  if (plan !== undefined) writeFileSync(planFile, plan)
  async function load(name: string, options: Partial<ValidateOptions> = {}) {
    return (await loadRunbook(name, { topology: await loadTopology(file), set: [], canApprove: true, ...options }))
      .runbook
  }
  const firedrill = (...argv: string[]) => firedrillInProcess(...argv, '--topology', file)
  return { file, planFile, load, firedrill }
}

/** The first step is on line 2. */
const planOf = (...steps: string[]): string => `failover:\n${steps.map((step) => `  - ${step}\n`).join('')}`
const withDecision = `parameters: { decision: { default: 7s } }\n${planOf('hold: ${decision}', 'drain: a')}`
const ownPlan = planOf('{ name: Ours, drain: a }')

void test('a saved plan is used by the runbooks that fail over, and by no other', async (context) => {
  const { load } = createProject(context, { plan: ownPlan })
  for (const name of ['region-loss', 'region-loss-lagging', 'region-partition'])
    assert.partialDeepStrictEqual((await load(name)).failover, [{ name: 'Ours' }], name)
  assert.equal((await load('planned-switchover')).failover, undefined)
})

void test('a plan may end in .yml, unless there is one that ends in .yaml too', async (context) => {
  const { planFile, load, firedrill } = createProject(context)
  writeFileSync(planFile.replace(/yaml$/, 'yml'), ownPlan)
  assert.partialDeepStrictEqual((await load('region-loss')).failover, [{ name: 'Ours' }])
  assert.match((await firedrill('validate')).stdout, /recovery-plan\.yml is valid/)
  writeFileSync(planFile, ownPlan)
  await assert.rejects(load('region-loss'), /recovery-plan\.yml is a recovery plan too/)
})

void test("a runbook's own steps take precedence", async (context) => {
  const { file, load } = createProject(context, { plan: 'not a plan' })
  const runbook = join(dirname(file), 'own.yaml')
  const method = 'load: { rate: 20/s }\nmethod: [hold: 2s, action: failover, hold: 5s]'
  writeFileSync(runbook, `title: Own\ntopology: { second-region: { active: true } }\n${method}\n${ownPlan}`)
  assert.partialDeepStrictEqual((await load(runbook)).failover, [{ name: 'Ours' }])
})

void test('the time to decide comes from --set, the topology or the plan, in that order', async (context) => {
  const decisionOf = async (topology: object, ...set: string[]) =>
    (await createProject(context, { plan: withDecision, topology }).load('region-loss', { set })).failover![0]!.hold
  const topology = { drills: { 'region-loss': { decision: '9s' } } }
  assert.equal(await decisionOf({}), 7000)
  assert.equal(await decisionOf(topology), 9000)
  assert.equal(await decisionOf(topology, 'decision=11s'), 11_000)
})

void test('a time to decide is refused if the plan would ignore it', async (context) => {
  const { load } = createProject(context, { plan: ownPlan })
  await assert.rejects(load('region-loss', { set: ['decision=9s'] }), /no key or parameter "decision"/)
  const topology = { drills: { 'region-loss': { decision: '9s' } } }
  await assert.rejects(createProject(context, { plan: ownPlan, topology }).load('region-loss'), /decision/)
  const unused = createProject(context, { plan: withDecision.replace('${decision}', '1s') })
  await assert.rejects(unused.load('region-loss', { set: ['decision=9s'] }), /decision/)
})

const probe = 'wait-for: { prometheus: { url: "http://monitor:9090", query: up, above: 0 } }'
const mistakes: readonly (readonly [plan: string, message: RegExp])[] = [
  [planOf('drain: a', 'exec: { in: cache-b, command: "true" }'), /:3:\d+: failover\[1\].exec.in: .*cache-b/],
  [planOf('drain: a', 'start: { services: [app-b, worker-b] }'), /:3:\d+: .*services\[1\]: .*"worker-b"/],
  [planOf(probe, 'drain: a'), /:2:\d+: .*prometheus.url: .*"monitor"/],
  [planOf('http: { url: "http://admin/" }', 'drain: a'), /:2:\d+: .*http.url: .*"admin"/],
  [planOf('drain: a', 'fence: c'), /:3:\d+: .*expected one of a, b/],
  [planOf('drain: a', 'exec: { command: ./promote.sh }'), /:3:\d+: .*Pass --allow-exec/],
  [planOf('drain: a', 'manual: Call the DBA'), /:3:\d+: .*nobody can confirm/],
  [planOf('drain: a', 'hold: soon'), /:3:\d+: .*expected a duration/],
  [planOf('drain: a', 'hold: ${pause}'), /:3:\d+: .*pause/],
  [planOf('drain: a', 'action: failover'), /:3:\d+: .*action/],
  [planOf('drain: a', 'heal: outage'), /:3:\d+: .*heal/],
  [`parameters: { decision: { defualt: 5s } }\n${planOf('hold: ${decision}', 'drain: a')}`, /:1:\d+: .*decision/],
  [`parameters: [decision]\n${ownPlan}`, /: .*parameters/],
  ['failover:\n  - drain: a\n - fence: a\n', /:3:\d+: /],
  ['failover: []\n', /:1:\d+: failover: /],
  ['failover:\n', /:1:\d+: failover: /],
  ['failover: { drain: a }\n', /:1:\d+: failover: /],
  ['', /: /],
  ['# Nothing yet.\n', /: /],
  ['- drain: a\n', /: a recovery plan has its steps under "failover"/],
  [`objectives: { rto: 1h }\n${ownPlan}`, /: .*no keys other than/],
]
for (const [plan, message] of mistakes)
  void test(`the plan ${JSON.stringify(plan)} is refused, with its location`, (context) =>
    assert.rejects(
      createProject(context, { plan }).load('region-loss', { canApprove: false }),
      new RegExp(`recovery-plan\\.yaml${message.source}`),
    ))

void test('a plan may use YAML anchors', async (context) => {
  const plan = planOf('exec: &check { in: db-b, command: "true" }', 'exec: *check', 'drain: a')
  assert.equal((await createProject(context, { plan }).load('region-loss')).failover![1]!.exec!.in, 'db-b')
})

void test('a command on the host runs with --allow-exec', async (context) => {
  const { load } = createProject(context, { plan: planOf('exec: { command: ./promote.sh }', 'manual: Call') })
  await load('region-loss', { allowExec: true })
})

void test('"validate" checks a saved plan, with or without its name', async (context) => {
  const { planFile, firedrill } = createProject(context, { plan: planOf('start: { services: [worker-b] }') })
  for (const names of [[], [planFile]]) {
    const { exitCode, stderr } = await firedrill('validate', ...names)
    assert.match(stderr, /recovery-plan\.yaml:2:.*worker-b/)
    assert.equal(exitCode, 3)
  }
  writeFileSync(planFile, ownPlan)
  assert.match((await firedrill('validate')).stdout, /topology\.yaml is valid\n.*recovery-plan\.yaml is valid/)
})

void test('a plan that is not beside the topology is refused, because another one would run', async (context) => {
  const { planFile, load } = createProject(context)
  await assert.rejects(load(planFile), /no such file/)
  await assert.rejects(load(createProject(context, { plan: ownPlan }).planFile), /beside the topology/)
})

void test('"plan" replaces an edited file only with --yes', async (context) => {
  const { planFile, firedrill } = createProject(context, { plan: ownPlan })
  const { exitCode, stderr } = await firedrill('plan')
  assert.match(stderr, /was kept; pass --yes/)
  assert.deepEqual([exitCode, readFileSync(planFile, 'utf8')], [3, ownPlan])
  assert.equal((await firedrill('plan', '--yes')).exitCode, 0)
  assert.equal(parse(readFileSync(planFile, 'utf8')).title, 'Recovery plan')
  assert.equal((await firedrill('plan')).exitCode, 0, 'an unchanged file needs no confirmation')
})

void test('"plan" refuses a stack that is not an app in one region', async (context) => {
  const folder = writeProject(context, {})
  for (const topology of [join(folder, 'topology.yaml'), 'standard']) {
    const { exitCode, stderr } = await firedrillInProcess('plan', '--topology', topology)
    assert.match(stderr, /second.region/)
    assert.equal(exitCode, 3)
  }
  assert.ok(!existsSync(join(folder, 'recovery-plan.yaml')))
})

void test("the plan allows an app the topology's time to start", async (context) => {
  const { failover } = await createProject(context, { topology: { within: { steady: '7m' } } }).load('region-loss')
  assert.equal(failover!.find(({ start }) => start)!.start!.within, 420_000)
})

const designs = (['postgres', 'mysql', 'mariadb', 'redis'] as const).flatMap((scheme) =>
  ['backup', 'pilot-light', 'active-passive', 'one-writer']
    .filter((pattern) => scheme !== 'redis' || pattern !== 'backup')
    .map((pattern) => ({ scheme, pattern, topology: { 'second-region': { pattern, copy: ['app:/uploads'] } } })),
)

for (const { scheme, pattern, topology } of designs)
  void test(`the written plan has the built-in steps and no password, for ${scheme} as ${pattern}`, async (context) => {
    const { planFile, load, firedrill } = createProject(context, { scheme, topology })
    const builtIn = await load('region-loss')
    assert.equal((await firedrill('plan')).exitCode, 0)
    assert.deepEqual(await load('region-loss'), builtIn)
    assert.doesNotMatch(readFileSync(planFile, 'utf8'), /hunter2/)
  })

/** The other patterns have a subset of these commands, and MySQL has those of MariaDB. */
const hasDistinctCommands = ({ scheme, pattern }: (typeof designs)[number]): boolean =>
  scheme !== 'mysql' && ['backup', 'one-writer'].includes(pattern)
const logins = [
  ...['postgres', 'mysql', 'mariadb', 'root', 'redis', 'password'].map((password) => ({ password })),
  { user: 'notes', password: 'notes' },
  { user: 'wiki_user', password: 'wiki_user' },
]
for (const { scheme, pattern, topology } of designs.filter(hasDistinctCommands))
  void test(`a common password leaves the commands intact, for ${scheme} as ${pattern}`, async (context) => {
    for (const login of logins) {
      const { file, load } = createProject(context, { scheme, topology, ...login })
      const runbook = await load('region-loss')
      const { secrets } = await loadDefinition(file, {}, ['second-region.active=true'])
      assert.ok(secrets.includes(login.password))
      const stepsOf = ({ failover }: typeof runbook) => failover!.map(({ name, exec }) => ({ name, exec }))
      assert.deepEqual(stepsOf(redactRunbook(runbook, runbookRedactor(runbook, secrets))), stepsOf(runbook))
    }
  })

void test('a step that verifies a worker names a service, and follows the handover', async (context) => {
  const check = (name: string) => `{ verifies: ${name}, exec: { in: db-b, command: check } }`
  const load = (...steps: string[]) =>
    createProject(context, { plan: `failover: [${steps.join()}]` }).load('region-loss')

  const { failover } = await load('{ drain: a }', check('app'))
  assert.equal(failover?.[1]?.verifies, 'app')
  await assert.rejects(load('{ drain: a }', check('ap')), /failover\[1\]\.verifies: expected .*app.*found "ap"/)
  await assert.rejects(load(check('app'), '{ drain: a }'), /app may not have taken over at this step/)
  for (const step of ['hold: 1s', 'wait-for: { event: steady }'])
    await assert.rejects(load('{ drain: a }', `{ verifies: app, ${step} }`), /expected "verifies" only in an exec/)
})
