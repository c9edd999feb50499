import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { unsupportedFaults } from '#chaos/fault-schema.ts'
import { validRunbookYaml, problems, referenceRunbook } from '#test/fixtures/valid-runbook.ts'
import { builtInRunbooks } from './built-in.ts'
import { loadRunbook, loadRunbooks, parseRunbook } from './validate.ts'

void test('every built-in runbook is valid, and needs no terminal', async () => {
  const names = [...builtInRunbooks().keys()]
  for (const expected of ['region-loss', 'region-loss-lagging', 'control-plane-loss'])
    assert.ok(names.includes(expected), expected)
  // That runbook needs an app: see app-recovery.test.ts.
  for (const name of names.filter(
    (other) => !['container-replacement', 'database-failover', 'host-reboot'].includes(other),
  )) {
    const { advice } = await loadRunbook(name, { set: [], canApprove: false })
    assert.ok(advice?.['if-it-fails'], `${name} has no advice`)
  }
})

void test('advice is not part of the runbook that a drill records', () => {
  const parse = (text: string) => parseRunbook('book.yaml', text, { set: [], canApprove: false })
  assert.deepEqual(parse(`${validRunbookYaml}\nadvice: { expected: Nothing is lost. }`), parse(validRunbookYaml))
})

void test('records the file and line of each step', async () => {
  const { file, runbook, locations } = await loadRunbook('region-loss', { set: [], canApprove: false })
  const index = runbook.method.findIndex(({ fault }) => fault !== undefined)
  const [shown, line] = locations?.[`method[${index}]`]?.split(':') ?? []
  assert.equal(shown, 'runbooks/cluster/region-loss.yaml')
  assert.match(readFileSync(file, 'utf8').split('\n')[Number(line) - 1] ?? '', /- fault:/)
})

void test('expect is validated, and allowed only in a step that it fits', () => {
  const holds = validRunbookYaml.replace('- hold: 1s', '- hold: 1s\n    expect: { failed: 0 }')
  assert.deepEqual(problems(holds), [])
  assert.match(
    problems(holds.replace('failed', 'fail'))[0] ?? '',
    /7:15: method\[0\]\.expect\.fail: expected one of the keys failed, acked, from, reached, found the key "fail"/,
  )
  assert.match(
    problems(holds.replace('{ failed: 0 }', '{}'))[0] ?? '',
    /7:13: method\[0\]\.expect: expected at least one of failed, acked/,
  )
  assert.match(
    problems(validRunbookYaml.replace('heal: outage', 'heal: outage\n    expect: { failed: 0 }'))[0] ?? '',
    /8:5: method\[2\]: expected "expect" with failed in a hold or an action/,
  )
})

void test('an unknown runbook name suggests the nearest one and points to list', async () => {
  await assert.rejects(loadRunbook('region-los', { set: [], canApprove: true }), {
    message:
      'unknown runbook "region-los" (did you mean "region-loss"?). Run "./firedrill list" to see the runbooks, or give the path of a YAML file.',
  })
})

const mistakes: readonly (readonly [string, string, string, string])[] = [
  [
    'an unknown region',
    'target: region a',
    'target: region q',
    'book.yaml:7:52: method[1].fault.target: expected "region X" where X is one of a, b, c, found "region q"',
  ],
  [
    'an unknown fault kind',
    'kind: power-loss',
    'kind: powerloss',
    'book.yaml:7:32: method[1].fault.kind: expected a fault kind listed by "./firedrill list faults", found "powerloss" (did you mean "power-loss"?)',
  ],
  [
    'an unsupported fault kind',
    'kind: power-loss',
    'kind: disk-read-only',
    `book.yaml:7:32: method[1].fault.kind: expected a supported fault kind (disk-read-only is not supported: ${unsupportedFaults['disk-read-only']}), found "disk-read-only"`,
  ],
  [
    'a heal of an unknown fault',
    'heal: outage',
    'heal: other',
    'book.yaml:8:11: method[2].heal: there is no fault "other" to heal at this step. Use the id of an earlier fault (outage).',
  ],
  [
    'a duration without unit',
    'hold: 1s',
    'hold: 1',
    'book.yaml:6:11: method[0].hold: expected a duration such as 250ms, 30s, 5m, found 1',
  ],
  [
    'an unknown key',
    'load: {',
    'lod: {',
    'book.yaml:3:1: lod: expected a known key, found the key "lod" (did you mean "load"?)',
  ],
  [
    'an unknown pattern',
    'commit: quorum',
    'pattern: hot',
    'book.yaml:2:22: topology.pattern: expected one of cold-standby, pilot-light, warm-standby, active-passive, active-active, found "hot"',
  ],
  [
    'a world without a majority',
    'commit: quorum',
    'regions: [a, b], areas: { na: a }',
    'book.yaml:2:22: topology.regions: two regions with commit: quorum need a witness to keep a majority when one fails. Set topology.witness to a name such as w, add a third region, or use commit: async.',
  ],
]
for (const [label, from, to, expected] of mistakes)
  void test(`${label} is reported with its location`, () => {
    assert.ok(
      problems(validRunbookYaml.replace(from, to)).includes(expected),
      problems(validRunbookYaml.replace(from, to)).join('\n'),
    )
  })

/** Each case is a title, a replacement in the valid runbook, and the single expected error. */
const subtle: readonly (readonly [string, string, string, RegExp])[] = [
  [
    'an undefined alias',
    'title: A drill',
    'title: *none',
    /^book\.yaml:1:8: the alias \*none has no preceding anchor$/,
  ],
  ['an unknown tag', 'title: A drill', 'title: !odd x', /^book\.yaml:1:8: invalid YAML: .*!odd/],
  ['a tab', '  - hold: 1s', '\t- hold: 1s', /^book\.yaml:6:1: invalid YAML: Tabs are not allowed/],
  ['a zero rate', '10/s', '0/s', /3:15: load\.rate: expected a rate above 0\/s and at most 10000\/s, found "0\/s"/],
  ['an excessive rate', '10/s', '99999999/s', /3:15: load\.rate: expected a rate above 0/],
  ['an area twice', '10/s', '10/s, from: [na, na]', /3:27: load\.from: expected each area once, found \["na","na"\]/],
  ['a zero timeout', '10/s', '10/s, timeout: 0s', /3:30: load\.timeout: expected a duration above 0, found "0s"/],
  ['a success rate above 100%', '>= 99%', '>= 200%', /success-rate: expected at most ">= 100%", found ">= 200%"/],
  ['an excessive hold', 'hold: 1s', 'hold: 9999h', /6:11: method\[0\]\.hold: expected a duration of at most 24h/],
  [
    'a zero fault duration',
    'region a }',
    'region a, for: 0s }',
    /7:67: .*\.for: expected at least 1s \(the time needed to verify a fault\), found "0s"/,
  ],
  [
    'an excessive fault duration',
    'region a }',
    'region a, for: 9999h }',
    /7:67: .*\.for: expected at most 1h, found "9999h"/,
  ],
  ['an empty title', 'title: A drill', "title: ''", /^book\.yaml:1:8: title: expected non-empty text, found ""$/],
  ['an empty value', 'heal: outage', 'heal:', /8:10: method\[2\]\.heal: expected text, found nothing$/],
  [
    'a link to itself',
    'power-loss, target: region a',
    'link-degrade, target: b -> b, loss: 0.5',
    /target: expected a link between two sites, found "b -> b"/,
  ],
  [
    'a one-way cut of a site from itself',
    'power-loss, target: region a',
    'partition, target: "b -> c,b"',
    /^book\.yaml:7:51: method\[1\]\.fault\.target: expected a link between two sites, found b twice in "b -> c,b"$/,
  ],
  [
    'a site in two groups',
    'power-loss, target: region a',
    'partition, target: "a,na|b,na"',
    /^book\.yaml:7:51: .*\.target: expected each site in one group, found na twice in "a,na\|b,na"$/,
  ],
  [
    'the clients key with a group target',
    'power-loss, target: region a',
    'partition, target: "a|b", clients: stay',
    /^book\.yaml:7:67: .*\.clients: expected clients with target "region X" only.*, found clients: stay with "a\|b"$/,
  ],
  [
    'a malformed partition target',
    'power-loss, target: region a',
    'partition, target: bridge',
    /^book\.yaml:7:51: .*\.target: expected "region a" .*"bridge b" .*, found "bridge"$/,
  ],
  [
    'a bridge that is not a region',
    'power-loss, target: region a',
    'partition, target: bridge na',
    /^book\.yaml:7:51: .*\.target: expected "bridge X" where X is one of a, b, c, found "bridge na"$/,
  ],
  [
    'a link to an unknown site',
    'power-loss, target: region a',
    "partition, target: 'a -> b,d'",
    /^book\.yaml:7:51: .*\.target: expected sites among a, b, c, na, eu, ap, found d in "a -> b,d"$/,
  ],
  [
    'a service in an unknown site',
    'power-loss, target: region a',
    "container-kill, target: 'app.a, glb.us'",
    /^book\.yaml:7:56: .*\.target: expected "glb\.X" with X one of na, eu, ap, found "glb\.us"$/,
  ],
  [
    'load from an unknown area',
    '10/s',
    '10/s, from: [na, us]',
    /3:\d+: load\.from\[1\]: expected one of na, eu, ap, found "us"$/,
  ],
  ['an unknown home', 'commit: quorum', 'home: d', /2:\d+: topology\.home: expected one of a, b, c, found "d"$/],
  ['a numeric home', 'commit: quorum', 'home: 1', /topology\.home: expected one of a, b, c, found 1$/],
  [
    'an invalid region name',
    'commit: quorum',
    'regions: [a, b, us_east]',
    /regions\[2\]: expected the name of a region \(1 to 24 lower-case letters, digits and inner dashes, starting with a letter\), found "us_east"$/,
  ],
  [
    'a link that flaps faster than packets cross it',
    'power-loss, target: region a',
    'partition, target: "a -> b", flap: { down: 10ms, up: 1s }',
    /^book\.yaml:7:75: .*\.flap\.down: expected a duration of at least 50ms, found "10ms"$/,
  ],
  [
    'a link without bandwidth',
    'power-loss, target: region a',
    'link-degrade, target: a -> b, bandwidth: 0bit',
    /bandwidth: expected a bandwidth of at least 1kbit \(.*, found "0bit"/,
  ],
  [
    'a failback with a target',
    'heal: outage',
    'action: { kind: failback, to: b }',
    /8:35: method\[2\]\.action\.to: a failback always targets the home region\. Remove "to: b"/,
  ],
  ['an aborted failover', 'heal: outage', 'action: { kind: failover, outcomes: [aborted] }', /is never aborted/],
  [
    'outcomes of a command that is not awaited',
    'heal: outage',
    'action: { kind: failover, wait: false, outcomes: [refused] }',
    /outcomes: .*wait: false/,
  ],
  [
    'accept-data-loss on a failback',
    'heal: outage',
    'action: { kind: failback, accept-data-loss: true }',
    /8:49: .*accept-data-loss: a failback cannot lose data/,
  ],
]
for (const [label, from, to, expected] of subtle)
  void test(`${label} is reported in one line`, () => {
    const found = problems(validRunbookYaml.replace(from, to))
    assert.equal(found.length, 1, found.join('\n'))
    assert.match(found[0] ?? '', expected)
  })

void test('an unknown site is reported together with schema errors', () => {
  const found = problems(validRunbookYaml.replace('hold: 1s', 'hold: soon').replace('region a', 'region d'))
  assert.deepEqual(
    found.map((problem) => /^book\.yaml:(\d):/.exec(problem)?.[1]),
    ['6', '7'],
  )
})

void test('a long value is truncated in the message', () => {
  const [only = ''] = problems('x'.repeat(100_000))
  assert.match(only, /^book\.yaml:1:1: expected a mapping such as .*, found "xxx/)
  assert.ok(only.length < 300)
})

void test('rejects a folder as a runbook', async () => {
  const { name, message } = (await loadRunbook(import.meta.dirname, { set: [], canApprove: true }).catch(
    (error: Error) => error,
  )) as Error
  assert.deepEqual([name, message], ['RunbookInvalid', `${import.meta.dirname}: cannot read the file: it is a folder`])
})

void test('--set rejects invalid paths and values', () => {
  for (const [setting, expected] of [
    ['method[9].hold=1s', /^--set method\[9\]\.hold=1s: expected an index below 3 \(the length of method\)/],
    ['method[-1].hold=1s', /^--set: expected path=value such as .*, found "method\[-1\]\.hold=1s"$/],
    ['load..rate=1/s', /^--set: expected path=value such as .*, found "load\.\.rate=1\/s"$/],
    ['method.hold=1s', /^--set method\.hold=1s: expected a list index, such as method\[0\], found method\.hold$/],
    ['load[0]=1s', /^--set load\[0\]=1s: expected a key of load, which is not a list, found \[0\]$/],
    ['title.x=1s', /^--set title\.x=1s: expected the path to end at title, which is a single value, found title\.x$/],
    [
      'method[2].action=switchover',
      /: method\[2\]\.action: expected .* such as \{ kind: switchover, to: b \}, found "switchover"$/,
    ],
    [
      'parameters={Region: a}',
      /parameters\.Region: expected a name of lower-case letters, .*, found the key "Region"$/,
    ],
    ['parameters={x: null}', /parameters\.x: this parameter is never used/],
    ['lod.rate=1/s', /^--set lod\.rate=1\/s: .* no key or parameter "lod" \(did you mean "load"/],
    ['load.rate=[', /^--set load\.rate=\[: load\.rate: expected a rate such as "100\/s", found "\["$/],
  ] as const) {
    const found = problems(validRunbookYaml, [setting])
    assert.equal(found.length, 1, found.join('\n'))
    assert.match(found[0] ?? '', expected)
    assert.ok(!found[0]?.includes('\n'))
  }
})

void test('rejects a step with two kinds', () => {
  assert.match(
    problems(validRunbookYaml.replace('heal: outage', 'heal: outage\n    hold: 2s')).join('\n'),
    /8:5: method\[2\]: expected exactly one of hold/,
  )
})

void test('invalid YAML is reported with line and column', () => {
  assert.match(problems('title: x\nload: {rate: [}\n')[0] ?? '', /^book\.yaml:2:\d+: invalid YAML:/)
})

void test('--set changes a value, and is named when the value is wrong', () => {
  const changed = parseRunbook('book.yaml', validRunbookYaml, {
    set: ['topology.commit=async', 'method[0].hold=5s'],
    canApprove: true,
  })
  assert.equal(referenceRunbook(changed).topology.commit, 'async')
  assert.equal(changed.method[0]?.hold, 5000)
  assert.deepEqual(problems(validRunbookYaml, ['topology.commit=sync']), [
    '--set topology.commit=sync: topology.commit: expected one of quorum, async, found "sync"',
  ])
  assert.match(problems(validRunbookYaml, ['nonsense'])[0] ?? '', /expected path=value/)
})

void test('a manual step needs a terminal or --skip-manual', () => {
  const text = validRunbookYaml.replace('heal: outage', 'manual: Really?')
  assert.deepEqual(problems(text, [], true), [])
  assert.match(
    problems(text, [], false)[0] ?? '',
    /8:13: method\[2\]\.manual: nobody can confirm this step\. Use an interactive terminal or --skip-manual/,
  )
})

const withParameters = validRunbookYaml
  .replace('method:', 'parameters:\n  where: { default: a, one-of: [a, b] }\n  rate: 10\n  long: 1s\nmethod:')
  .replace('region a', "'region ${where}'")
  .replace('10/s', "'${rate}/s'")
  .replace('hold: 1s', 'hold: ${long}')

void test('parameters are substituted with their type, and --set overrides them', () => {
  const { load, method, parameters } = parseRunbook('book.yaml', withParameters, {
    set: ['where=b', 'rate=20', 'long=5s', 'topology.home=b'],
    canApprove: true,
  })
  assert.deepEqual([load.rate, method[0]?.hold, method[1]?.fault?.target], [20, 5000, 'region b'])
  assert.deepEqual(parameters, { where: { default: 'b', 'one-of': ['a', 'b'] }, rate: 20, long: '5s' })
})

void test('a parameter error is reported at its line or its --set option', () => {
  const errorsFor = (text: string, ...set: string[]): string => problems(text, set).join('\n')
  assert.equal(
    errorsFor(withParameters.replace('${long}', '${lang}').replace('  long: 1s\n', '')),
    'book.yaml:9:11: method[0].hold: expected a declared parameter (where, rate), found ${lang}',
  )
  assert.equal(
    errorsFor(withParameters.replace('long: 1s', "long: '5'")),
    'book.yaml:10:11: method[0].hold: expected a duration such as 250ms, 30s, 5m, found "5" (from ${long})',
  )
  assert.equal(
    errorsFor(withParameters, 'long=5'),
    '--set long=5: expected a duration such as 250ms, 30s, 5m, found "5"',
  )
  assert.equal(errorsFor(withParameters, 'where=c'), '--set where=c: expected where to be one of a, b, found c')
  assert.equal(
    errorsFor(withParameters, 'rate=x'),
    '--set rate=x: expected a number like the default of rate, found "x"',
  )
  assert.match(
    errorsFor(withParameters, 'were=a'),
    /^--set were=a: the runbook has no key or parameter "were" \(did you mean "where"\?\)\. Its parameters are where, rate, long\.$/,
  )
  assert.equal(
    errorsFor(withParameters.replace('default: a', 'default: c').replace("'region ${where}'", 'region a')),
    [
      'book.yaml:6:3: parameters.where: this parameter is never used. Refer to it as ${where}, or remove it.',
      'book.yaml:6:21: parameters.where.default: expected one of a, b, found "c"',
    ].join('\n'),
  )
})

const branched = validRunbookYaml.replace(
  '  - heal: outage',
  `  - parallel:
      - heal: outage
      - - fault: { id: second, kind: region-freeze, target: region b }
        - wait-for: { event: suspected, within: 5s }
rollback:
  - heal: second
  - heal: outage`,
)

void test('a branch can heal earlier faults but not those of a parallel branch; a rollback can heal any', () => {
  assert.deepEqual(problems(branched), [])
  assert.deepEqual(problems(branched.replace('heal: outage\n      -', 'heal: second\n      -')), [
    'book.yaml:9:15: method[2].parallel[0].heal: there is no fault "second" to heal at this step. Use the id of an earlier fault (outage).',
  ])
  assert.deepEqual(problems(branched.replace('id: second', 'id: outage').replace('- heal: second\n  ', '')), [
    'book.yaml:10:24: method[2].parallel[1][0].fault.id: another fault already has the id outage. Choose a unique id.',
  ])
  assert.match(
    problems(branched.replace('heal: second', 'manual: Really?')).join('\n'),
    /^book\.yaml:13:5: rollback\[0\]\.manual: expected one of the keys hold, heal, action, exec, http, shift-traffic, drain, undrain, name, notes, wait-for, optional, only, except, found the key "manual"$/,
  )
  assert.match(
    problems(branched.replace('- heal: outage\n      -', '- parallel: [{ hold: 1s }, { hold: 1s }]\n      -')).join(
      '\n',
    ),
    /^book\.yaml:9:9: method\[2\]\.parallel\[0\]\.parallel: expected one of the keys in firedrill's docs/,
  )
})

void test('explains that a parameter inside braces needs quotes', () => {
  assert.deepEqual(problems(withParameters.replace("'region ${where}'", 'region ${where}')), [
    'book.yaml:11:59: a value that contains ${...} must be quoted inside { }',
  ])
})

void test('rejects alias bombs, deep nesting and circular aliases in one line', () => {
  const aliases = Array.from({ length: 30 }, (_, index) => `  x${index}: &x${index} [*x${index - 1}, *x${index - 1}]`)
  const bomb = `x:\n  x0: &x0 [1, 1]\n${aliases.slice(1).join('\n')}\n`
  assert.match(
    problems(bomb).join('\n'),
    /^book\.yaml:1:1: the aliases expand to too much data for a runbook: .*alias.*$/,
  )
  for (const levels of [5000, 100_000])
    assert.match(
      problems(`title: ${'['.repeat(levels)}`).join('\n'),
      /^book\.yaml:1:\d+: the YAML is nested too deeply$/,
    )
  assert.match(problems('title: &a [*a]\n').join('\n'), /^book\.yaml:1:12: the alias \*a is circular$/)
})

void test('--set accepts unquoted bounds, and both name and parameters.name', () => {
  const parsed = parseRunbook('book.yaml', validRunbookYaml, {
    set: ['steady-state-hypothesis.success-rate=>= 97%', 'abort-when.no-acks-for=3s'],
    canApprove: true,
  })
  assert.equal(parsed['steady-state-hypothesis']['success-rate'], 0.97)
  assert.equal(parsed['abort-when']?.['no-acks-for'], 3000)
  const long = validRunbookYaml.replace(
    /^title: .*$/m,
    'title: ${name}\nparameters: { name: { default: x, description: y } }',
  )
  for (const setting of ['name=z', 'parameters.name=z'])
    assert.equal(parseRunbook('book.yaml', long, { set: [setting], canApprove: true }).title, 'z')
})

test('with several runbooks, each --set error names its runbook', async () => {
  const set = { set: ['load.rate=0/s'], canApprove: true }
  const { valid, problems } = await loadRunbooks(['region-loss', 'etcd-loss'], set)
  assert.deepEqual(valid, [])
  assert.deepEqual(
    problems.map((problem) => problem.slice(0, problem.indexOf(' --set'))),
    ['region-loss:', 'etcd-loss:'],
  )
  assert.match((await loadRunbooks(['region-loss'], set)).problems[0] ?? '', /^--set load\.rate=0\/s: /)
})
