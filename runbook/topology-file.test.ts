// Topologies in files of their own: those that ship, and what is told of others.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { areasOf, baseDelayMs } from '#protocol/layout.ts'
import { a, b, c, na } from '#test/fixtures/layouts.ts'
import { topologyDifferences } from '#world/topology-difference.ts'
import { recreateCommand, settingVariables, topologyOf } from '#world/topology-environment.ts'
import { RunbookInvalid } from './problems.ts'
import { checkTopology, loadTopology, parseTopology, shippedTopologies, topologyNotes } from './topology-file.ts'
import { loadRunbook, loadRunbooks } from './validate.ts'

function problems(text: string): readonly string[] {
  try {
    parseTopology('world.yaml', text)
    return []
  } catch (error) {
    assert.ok(error instanceof RunbookInvalid)
    return error.problems
  }
}

test('every topology that ships is valid, and the standard one is what counts where nothing is stated', async () => {
  const names = await shippedTopologies()
  assert.ok(names.includes('five-regions') && names.includes('one-region'))
  for (const name of names) assert.notEqual(checkTopology(await loadTopology(name)).topology, null, name)
  assert.deepEqual(checkTopology(await loadTopology('standard')), checkTopology({}))
})

test('the command that recreates a world says each value that is not as usual, and home where it is not the first region', () => {
  const command = (topology: object): string => recreateCommand('x', checkTopology(topology).topology)
  const areas = "--set 'areas={ na: b }'"
  const given = { regions: ['b', 'a', 'c'], areas: { na: 'b' } }
  assert.equal(command({}), './firedrill up --recreate --world x')
  assert.equal(command(given), `./firedrill up --recreate --world x --set 'regions=[b, a, c]' ${areas}`)
  assert.equal(
    command({ ...given, home: 'a' }),
    `./firedrill up --recreate --world x --set 'regions=[b, a, c]' ${areas} --set home=a`,
  )
})

test('a name that YAML would take for something else is quoted in that command', () => {
  const { topology } = checkTopology({ regions: ['b', 'null', 'true'], areas: { na: 'true' }, home: 'null' })
  assert.equal(
    recreateCommand('x', topology),
    `./firedrill up --recreate --world x --set 'regions=[b, "null", "true"]' --set 'areas={ na: "true" }' --set 'home="null"'`,
  )
})

test('what a topology leaves out is of the regions that it states', () => {
  const { topology } = checkTopology({ regions: ['x', 'y', 'z'], areas: { here: 'y' } })
  assert.equal(topology?.home, 'x')
})

test('an even number of votes is told: it bears no more losses than one vote less', () => {
  const notes = (stated: object): readonly string[] => {
    const { topology } = checkTopology({ areas: { here: 'a' }, ...stated })
    assert.ok(topology)
    return topologyNotes(topology)
  }
  assert.match(notes({ regions: ['a', 'b', 'c', 'd'] })[0] ?? '', /4 regions survive the loss of only 1, the same as 3/)
  assert.match(notes({ regions: ['a', 'b'], commit: 'async' })[0] ?? '', /does not take over/)
  assert.deepEqual(notes({ regions: ['a', 'b'], witness: 'w' }), [])
  assert.deepEqual(notes({ regions: ['a', 'b', 'c'] }), [])
})

const sites = 'regions: [x, y, z]\nareas: { here: y }\n'
const between = 'links:\n  a <-> b: 35ms\n  a <-> c: 75ms\n'
const ofArea = (...ms: readonly number[]): string =>
  `links:\n  na <-> a: ${ms[0]}ms\n  b <-> na: ${ms[1]}ms\n  na <-> c: ${ms[2]}ms\n`
for (const [what, text, expected] of [
  [
    'a link that is missing',
    between,
    /^world\.yaml:2:3: links: expected all links between a, b, c, .*found no b <-> c$/,
  ],
  ['a link of an area that is missing', 'links: { eu <-> b: 5ms }', /from eu to the regions, .*no eu <-> a, eu <-> c$/],
  [
    'a witness without links',
    'regions: [a, b]\nareas: { na: a }\nwitness: w\nlinks: { a <-> b: 5ms }',
    /^world\.yaml:4:8: .*found no a <-> w, b <-> w$/,
  ],
  ['a link to no site', `${between}  b <-> x: 5ms`, /^world\.yaml:4:3: .*expected sites of a, b, c, na, eu, ap, found/],
  ['a link that stands twice', `${between}  b <-> a: 5ms`, /^world\.yaml:4:3: .*expected each link once/],
  ['a link with one end', `${between}  b <-> b: 5ms`, /^world\.yaml:4:3: .*expected two different sites/],
  ['a link that nothing crosses', 'links: { na <-> eu: 5ms }', /^world\.yaml:1:10: .*expected a region at one end/],
  ['a link in one direction', `${between}  b -> c: 5ms`, /^world\.yaml:4:3: .*such as "a <-> b"/],
  ['a delay without a unit', `${between}  b <-> c: 5`, /^world\.yaml:4:12: .*1ms to 150ms/],
  ['a delay that is too long', `${between}  b <-> c: 151ms`, /^world\.yaml:4:12: .*1ms to 150ms/],
  ['an area with no region in reach', ofArea(101, 120, 130), /^world\.yaml:2:13: .*within 100ms of na, found 101ms$/],
  [
    'a nearest region that is not',
    ofArea(20, 19, 30),
    /^world\.yaml:3:13: .*it names region a, 20ms away, found 19ms$/,
  ],
  ['no region', 'regions: []\n', /^world\.yaml:1:10: regions: expected one region at least, found \[\]$/],
  ['too many regions', 'regions: [a, b, c, d, e, f, g, h]\n', /^world\.yaml:1:10: regions: expected at most 7 regions/],
  ['a region that stands twice', 'regions: [a, b, a]\n', /^world\.yaml:1:10: regions: expected each region once/],
  [
    'no name',
    'regions: [a, b, The West]\n',
    /^world\.yaml:1:17: regions\[2\]: expected the name of a region .*, found "The West"$/,
  ],
  ['a pattern that is none', 'pattern: hot-standby\n', /^world\.yaml:1:10: pattern: expected one of cold-standby, /],
  [
    'a cold standby that is to confirm commits',
    'pattern: cold-standby\ncommit: quorum\n',
    /^world\.yaml:2:9: commit: expected async, as pattern cold-standby needs it: leave commit out, found quorum$/,
  ],
  [
    'active-active with a region that is home to nobody',
    'pattern: active-active\nareas: { na: a, eu: b }\n',
    /^world\.yaml:1:10: pattern: expected active-passive where no client area is near region c/,
  ],
  [
    'active-active in five regions',
    'pattern: active-active\nregions: [a, b, c, d, e]\nareas: { na: a }\n',
    /^world\.yaml:1:10: pattern: expected active-passive in a world of more than 4 regions/,
  ],
  [
    'a first choice that is no region',
    'failover-region: [c, z]\n',
    /^world\.yaml:1:22: failover-region\[1\]: expected one of a, b, c, found "z"$/,
  ],
  [
    'a standby size without a standby',
    'pattern: pilot-light\nregions: [a]\nareas: { na: a }\ncommit: async\n',
    /^world\.yaml:1:10: pattern: expected active-passive in a world of one region/,
  ],
  [
    'a standby size beside several data sets',
    'pattern: warm-standby\nmore-data-sets: { stock: b }\n',
    /^world\.yaml:1:10: pattern: expected active-passive beside more-data-sets/,
  ],
  [
    'a key that would vanish',
    'areas: { __proto__: a, na: a }\n',
    /^world\.yaml:1:10: expected another key than __proto__/,
  ],
  ['no area', 'areas: {}\n', /^world\.yaml:1:8: areas: expected one client area at least/],
  [
    'an area called as a region',
    `regions: [x, y, z]\nareas: { x: y }\n`,
    /^world\.yaml:2:10: areas\.x: expected a name that no region has, found "x"$/,
  ],
  [
    'an area near no region',
    `regions: [x, y, z]\nareas: { here: a }\n`,
    /^world\.yaml:2:16: areas\.here: expected one of x, y, z, found "a"$/,
  ],
  ['a home that is not there', `${sites}home: a\n`, /^world\.yaml:3:7: home: expected one of x, y, z, found "a"$/],
  ['an unknown key', `${sites}hom: x\n`, /^world\.yaml:3:1: hom: expected a key of pattern, /],
  [
    'no majority',
    'regions: [x]\nareas: { here: x }\n',
    /^world\.yaml:1:10: regions: expected three regions, or two and a witness, or commit: async/,
  ],
  [
    'a name that means something else',
    'regions: [wan, b, c]\n',
    /^world\.yaml:1:11: regions\[0\]: expected another name than all, bridge, constructor, /,
  ],
  [
    'a witness beside an odd number of regions',
    'regions: [a, b, c]\nwitness: w\n',
    /^world\.yaml:2:10: witness: expected an even number of regions beside a witness: .*, found "w" beside 3$/,
  ],
  [
    'a witness called as a region',
    'regions: [a, b]\nareas: { na: a }\nwitness: b\ncommit: async\n',
    /^world\.yaml:3:10: witness: expected a name that no other site has, found "b"$/,
  ],
  [
    'a data set at home in no region',
    'more-data-sets: { stock: x }\n',
    /^world\.yaml:1:26: more-data-sets\.stock: expected one of a, b, c, found "x"$/,
  ],
  [
    'a second data set called orders',
    'more-data-sets: { orders: b }\n',
    /^world\.yaml:1:19: more-data-sets\.orders: expected another name than orders: .*, found the key "orders"$/,
  ],
  [
    'data sets that a fence would cut off together',
    'commit: async\nmore-data-sets: { stock: b }\n',
    /^world\.yaml:2:17: more-data-sets: expected commit: quorum where there are several data sets: .*, found commit: async$/,
  ],
  [
    'an app of the own, which knows one database, for two data sets',
    'app: my-app\nmore-data-sets: { stock: b }\n',
    /^world\.yaml:2:17: more-data-sets: expected no app of your own where there are several data sets: .*, found app: my-app$/,
  ],
  [
    'attachments beside an app of the own',
    'app: my-app\nattachments: true\n',
    /^world\.yaml:2:14: attachments: expected false beside an app of your own: .*, found true$/,
  ],
  [
    'an app that is no image',
    'app: My App\n',
    /^world\.yaml:1:6: app: expected the name of an image, such as my-app:latest, found "My App"$/,
  ],
  [
    'more data sets than a host has ports for',
    'more-data-sets: { one: a, two: b, three: c, four: a }\n',
    /^world\.yaml:1:17: more-data-sets: expected at most 3 further data sets/,
  ],
  ['a list', '[a, b]\n', /^world\.yaml:1:1: expected a mapping, found \["a","b"\]$/],
] as const)
  test(`${what}: refused with its place`, () => {
    const found = problems(text)
    assert.equal(found.length, 1, found.join('\n'))
    assert.match(found[0] ?? '', expected)
  })

test('a runbook is read for the world that it is run in', async () => {
  const load = (topology: object) =>
    loadRunbook('region-loss', { topology: { ...topology }, set: [], canApprove: true })
  const five = (await load(await loadTopology('five-regions'))).runbook
  assert.equal(five.topology.regions.length, 5)
  assert.deepEqual(five.load.from, areasOf(five.topology))
  await assert.rejects(
    load({ regions: ['x', 'y', 'z'], areas: { na: 'x', eu: 'y', ap: 'z' } }),
    /expected "region X" with X one of x, y, z/,
  )
})

test('in a world of one region the role stays where it is', async () => {
  const topology = await loadTopology('one-region')
  const load = async (name: string) => await loadRunbook(name, { topology, set: [], canApprove: true })
  assert.equal((await load('region-restart')).runbook.topology.regions.length, 1)
  assert.equal((await load('postgres-crash')).runbook.topology.regions.length, 1)
})

test('a world has the links of its topology, is known by them, and hands them on to its drills', async () => {
  const links = { 'c <-> b': '90ms', 'a <-> b': '35ms', 'a <-> c': '75ms' }
  const { topology } = checkTopology({ links })
  const usual = topologyOf([])
  assert.ok(topology)
  const world = topologyOf(Object.entries(settingVariables(topology)).map((each) => each.join('=')))
  assert.deepEqual([baseDelayMs(world, b, c), baseDelayMs(world, c, b), baseDelayMs(world, na, a)], [90, 90, 10])
  assert.deepEqual(topologyDifferences(topology, world), [])
  assert.deepEqual(topologyDifferences(usual, world), [
    { name: 'links', wanted: 'as usual', seen: 'a-b:35,a-c:75,b-c:90' },
  ])
  assert.match(recreateCommand('x', world), / --set 'links=\{ a <-> b: 35ms, a <-> c: 75ms, b <-> c: 90ms \}'$/)
  const { valid } = await loadRunbooks(['region-loss'], { world, set: [], canApprove: true })
  assert.deepEqual(valid[0]?.runbook.topology.links, world.links)
})

test('a p99 that the stated links alone exceed is refused', async () => {
  const topology = await loadTopology('three-continents')
  const set = ['steady-state-hypothesis.p99=<= 220ms']
  await assert.rejects(
    loadRunbook('region-loss', { topology, set, canApprove: true }),
    /more than 230 ?ms: a write of ap/,
  )
})

test('one link is set by its path', async () => {
  const options = {
    topology: await loadTopology('three-continents'),
    set: ['topology.links.a <-> b=20ms'],
    canApprove: true,
  }
  const { topology } = (await loadRunbook('region-loss', options)).runbook
  assert.deepEqual([baseDelayMs(topology, a, b), baseDelayMs(topology, a, c)], [20, 75])
})

test('replicas and stores that do not fit are refused at their place, each in one line', () => {
  const told = (line: string): string =>
    problems(`regions: [a, b, c, d]\nmore-data-sets: { stock: b }\n${line}`).join('\n')
  assert.match(
    told('replicas: { stock: [a, c, d] }'),
    /^world.yaml:3:20: .*its home, b, among its replicas.*\[a, c, d\]$/,
  )
  assert.match(told('replicas: { stock: [b, c] }'), /^world.yaml:3:20: .*or two in a world with a witness.*$/)
  assert.equal(told('replicas: { stock: [b, c] }\nwitness: w'), '')
  assert.match(told('replicas: { stock: [b] }\nwitness: w'), /expected three replicas/)
  assert.match(told('replicas: { stock: [b, c, w] }\nwitness: w'), /^world.yaml:3:27: .*one of a, b, c, d.*"w"$/)
  assert.match(told('replicas: { stock: [b, c, c] }'), /each region once/)
  assert.match(told('replicas: { orders: [a, b, c] }'), /^world.yaml:3:13: .*every region holds orders.*$/)
  assert.match(told('replicas: { toString: [a, b, c] }'), /a name from more-data-sets/)
  assert.match(told('stores: { kafka: [a, b] }'), /^world.yaml:3:18: .*every workload needs it.*none in c, d$/)
  assert.match(told('stores: { postgres: [] }'), /expected Postgres in every region/)
  assert.match(told('stores: { reddis: [a] }'), /^world.yaml:3:11: .*redis.*$/)
  assert.equal(told('stores: { redis: [] }'), '')
})

test('a world tells where its data is, and the command that recreates it says so too', async () => {
  const { topology } = checkTopology({ ...(await loadTopology('placed-data')), stores: { redis: [] } })
  assert.ok(topology !== null)
  assert.deepEqual(topologyOf(Object.entries(settingVariables(topology)).map((each) => each.join('='))), topology)
  assert.match(
    recreateCommand('x', topology),
    /--set 'replicas={ stock: \[ b, c, d \] }' --set 'stores={ redis: \[\] }'$/,
  )
})
