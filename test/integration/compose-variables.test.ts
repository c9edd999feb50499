// Compares firedrill's variables and services with those of the installed Docker Compose. Needs no daemon.
import '#cli/register.ts'
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { parse } from 'yaml'
import { findComposeFiles } from '#cli/target/compose-files.ts'
import { loadDefinition } from '#compose/load/definition.ts'
import { readOutline } from '#compose/load/outline.ts'
import { valueAt } from '#plan/files/problems.ts'
import { messageOf } from '#util/errors.ts'
import { composeCli } from '#world/docker/compose.ts'

type Files = Readonly<Record<string, string | Buffer>>

function writeFolder(context: TestContext, files: Files): string {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-variables-'))
  context.after(() => rmSync(folder, { recursive: true }))
  for (const [name, contents] of Object.entries(files)) writeFileSync(join(folder, name), contents)
  return folder
}

/** The line of `.env` for each variable. The versions of Compose read some of them differently. */
const forms = {
  FIRST: 'FIRST=after-the-mark',
  HASH: 'HASH=made#up',
  COMMENT: '# COMMENT=no\nCOMMENT=yes # remark',
  DOUBLE: String.raw`DOUBLE="a \"b\" # c\nd"`,
  SINGLE: "SINGLE='a $b ${FIRST}'",
  EXPORTED: 'export EXPORTED=yes',
  SPACED: '  SPACED = a b  ',
  REFERENCE: 'REFERENCE=${FIRST}@example.test',
  DEFAULT: 'DEFAULT=${ABSENT:-fallback}',
  DOLLARS: 'DOLLARS=a$$b',
  LINES: 'LINES="one\nINNER=two"',
  INNER: '',
  COLON: 'COLON: value',
  EMPTY: 'EMPTY=',
  TWICE: 'TWICE=1\nTWICE=2',
  VERSION: 'VERSION=16.10',
  PADDED: 'PADDED=-089',
  EXPONENT: 'EXPONENT=1E3',
  ACCENT: 'ACCENT=Zürich',
  SHELL_WINS: 'SHELL_WINS=file',
  EMPTY_SHELL_WINS: 'EMPTY_SHELL_WINS=file',
  FROM_SHELL: 'FROM_SHELL=${SHELL_WINS}',
}
const shell = { SHELL_WINS: 'shell', EMPTY_SHELL_WINS: '' }
const references = Object.fromEntries(Object.keys(forms).map((name) => [name, `\${${name}-unset}`]))
const dotEnv = `${Object.values(forms).join('\n')}\n`

const topology = (more: object = {}): string =>
  JSON.stringify({ compose: 'compose.yaml', workload: { check: { get: 'http://app/' } }, ...more })

for (const [label, text] of Object.entries({ plain: dotEnv, Windows: `\uFEFF${dotEnv.replaceAll('\n', '\r\n')}` }))
  test(`a topology gets the values that a service would get from a ${label} .env`, async (context) => {
    const folder = writeFolder(context, {
      '.env': text,
      'compose.yaml': 'services: { app: { image: app } }',
      'oracle.yaml': JSON.stringify({ services: { app: { image: 'app', environment: references } } }),
      'firedrill.yaml': topology({ workload: { check: { post: 'http://app/', json: references } } }),
    })
    const config = context.mock.method(composeCli, 'config')
    const { settings } = await loadDefinition(join(folder, 'firedrill.yaml'), shell)
    assert.equal(config.mock.callCount(), 1)
    const { stdout } = await composeCli.config([join(folder, 'oracle.yaml')], shell, folder)
    const expected = parse(stdout.split('$$').join('$'), { schema: 'failsafe' }).services.app.environment
    assert.deepEqual(valueAt(settings, ['workload', 'check', 'json']), expected)
    assert.deepEqual([expected.HASH, expected.REFERENCE], ['made#up', 'after-the-mark@example.test'])
  })

const withProfiles = `services:
  app: { image: app }
  worker: { image: app, profiles: [jobs] }
  debug: { image: app, profiles: [debug] }`

for (const [text, services] of [
  ['COMPOSE_PROFILES=web, jobs', 'app worker'],
  ['COMPOSE_PROFILES=*', 'app worker debug'],
  ['\uFEFFSTAGE=jobs\nCOMPOSE_PROFILES="${STAGE}"', 'app worker'],
] as const)
  test(`${JSON.stringify(text)} starts ${services}`, async (context) => {
    const folder = writeFolder(context, { '.env': text, 'compose.yaml': withProfiles })
    const outline = await readOutline([join(folder, 'compose.yaml')], {})
    assert.equal([...outline.services.keys()].join(' '), services)
  })

test('.env supplies paths and the environment of a topology, and the ports keep their order', async (context) => {
  const folder = writeFolder(context, {
    '.env': 'NAME=app\nCOMPOSE_FILE=compose.yaml:${NAME}.yaml\nTAG=1#2',
    'app.env': 'export TOKEN="from the file"',
    'compose.yaml': `services: { app: { image: app, user: '\${OWN}', env_file: '\${NAME}.env', ports: [8080, 443] } }`,
    'firedrill.yaml': topology({ environment: { OWN: '${TAG}' } }),
  })
  const { outline, secrets } = await loadDefinition(join(folder, 'firedrill.yaml'), {})
  const { user, environment, ports } = outline.services.get('app')!
  assert.deepEqual([user, environment], ['1#2', { TOKEN: 'from the file' }])
  assert.match(JSON.stringify(ports), /8080.*443/)
  assert.ok(secrets.includes('from the file'))
  assert.deepEqual(await findComposeFiles(folder), [join(folder, 'compose.yaml'), join(folder, 'app.yaml')])
})

/** Returns the error's message, or else the outline as text. Compose 1.29 accepts more env files than Compose 2. */
function outcomeOf(context: TestContext, files: Files): Promise<string> {
  const folder = writeFolder(context, files)
  const paths = ['compose.yaml', 'more.yaml'].filter((name) => name in files).map((name) => join(folder, name))
  return readOutline(paths, {}).then(({ project, unset }) => JSON.stringify([project.services, unset]), messageOf)
}

const app = (more = ''): string => `services: { app: { image: app, ${more} } }`

for (const [label, files, expected] of [
  ['UTF-16', { '.env': Buffer.from('\uFEFFA=zq1', 'utf16le'), 'compose.yaml': app() }, /\.env: .* not text in UTF-8/],
  ['Latin-1', { e: Buffer.from('A=zq1é', 'latin1'), 'compose.yaml': app('env_file: e') }, /e: .* not text in UTF-8/],
  ['an unclosed quote', { '.env': 'A="zq1', 'compose.yaml': app() }, /\.env: .* close every quote|"app"/],
  ['a dollar sign', { '.env': 'A=pa$zq1', 'compose.yaml': app() }, /"app"/],
  ['a misplaced value', { '.env': 'A=zq1', 'compose.yaml': app("depends_on: ['$A']") }, /Docker Compose rejects/],
] as const)
  test(`nothing quotes an env file with ${label}`, async (context) => {
    const outcome = await outcomeOf(context, files)
    assert.match(outcome, expected)
    assert.doesNotMatch(outcome, /z.{0,4}q.{0,4}1/)
  })

test('an error in the topology does not quote a value from .env', async (context) => {
  const folder = writeFolder(context, {
    '.env': 'HOST=private',
    'compose.yaml': app(),
    'firedrill.yaml': topology({ workload: { check: { get: 'http://${HOST}/' } } }),
  })
  await assert.rejects(loadDefinition(join(folder, 'firedrill.yaml'), {}), /check\.get: "\*{3}" is not a service/)
})

test('Compose decides whether !reset and !override are valid', async (context) => {
  const outcome = await outcomeOf(context, {
    'compose.yaml': 'services: { app: { image: app, environment: [A=1], dns: [a] }, old: { image: app } }',
    'more.yaml': 'services: { app: { environment: !reset null, dns: !override [b] }, old: !reset null }',
  })
  const refusalOfCompose1 = /Docker Compose rejects.*!reset/
  if (refusalOfCompose1.test(outcome)) return
  const [{ app: service, ...others }] = JSON.parse(outcome)
  assert.deepEqual([service.environment, service.dns, others], [{}, ['b'], {}])
})
