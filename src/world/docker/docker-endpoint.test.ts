import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { loadHostConfig } from '#util/config.ts'
import { EnvironmentError } from '#util/errors.ts'
import { parseNetwork } from '#util/ipv4-address.ts'
import { dockerFolder as settingsFolder, findEndpoint, publishAddress } from './docker-endpoint.ts'
import * as fc from 'fast-check'

function dockerFolder(
  context: { after(work: () => void): void },
  current: string,
  known: Readonly<Record<string, string>>,
): string {
  const folder = mkdtempSync(join(tmpdir(), 'firedrill-docker-'))
  context.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ auths: {}, currentContext: current }))
  for (const [name, host] of Object.entries(known)) {
    const meta = join(folder, 'contexts', 'meta', createHash('sha256').update(name).digest('hex'))
    mkdirSync(meta, { recursive: true })
    writeFileSync(join(meta, 'meta.json'), JSON.stringify({ Name: name, Endpoints: { docker: { Host: host } } }))
  }
  return folder
}

test('DOCKER_HOST wins over the context', (context) => {
  const folder = dockerFolder(context, 'desktop', {})
  const endpoint = findEndpoint(loadHostConfig({ DOCKER_HOST: 'tcp://192.0.2.1:2375', DOCKER_CONFIG: folder }))
  assert.deepEqual(endpoint.options, { host: '192.0.2.1', port: 2375 })
})

test('the current context is followed', (context) => {
  const folder = dockerFolder(context, 'desktop', { desktop: 'unix:///home/someone/.docker/desktop/docker.sock' })
  const endpoint = findEndpoint(loadHostConfig({ DOCKER_CONFIG: folder }))
  assert.equal(endpoint.context, 'desktop')
  assert.deepEqual(endpoint.options, { socketPath: '/home/someone/.docker/desktop/docker.sock' })
})

test('uses the default socket without a configuration', () => {
  const endpoint = findEndpoint(loadHostConfig({ DOCKER_CONFIG: '/nonexistent' }))
  assert.equal(endpoint.host, 'unix:///var/run/docker.sock')
})

test('rejects a missing context or an unsupported address with a one-line error', (context) => {
  const folder = dockerFolder(context, 'gone', { far: 'ftp://192.0.2.1' })
  for (const name of ['gone', 'far'])
    assert.throws(
      () => findEndpoint(loadHostConfig({ DOCKER_CONFIG: folder, DOCKER_CONTEXT: name })),
      (error) => error instanceof EnvironmentError && !error.message.includes('\n'),
    )
})

test('any environment is either accepted or rejected with a one-line error', (context) => {
  const folder = dockerFolder(context, 'good', { good: 'unix:///x' })
  const meta = join(folder, 'contexts', 'meta')
  for (const [name, text] of Object.entries({ torn: '{"Endp', odd: '{"Endpoints":{}}', folder: null })) {
    const file = join(meta, createHash('sha256').update(name).digest('hex'), 'meta.json')
    mkdirSync(text === null ? file : dirname(file), { recursive: true })
    if (text !== null) writeFileSync(file, text)
  }
  const nasty = [
    '',
    ' ',
    '/',
    '..',
    'x',
    '-1',
    '0',
    '1e9',
    'a b',
    '://',
    'tcp://',
    'tcp://[',
    'tcp://h:99999',
    'unix://',
    '0.0.0.0/0',
  ]
  const text = fc.constantFrom(...nasty, 'torn', 'odd', 'folder', '999.1.1.1/33', '10.0.0.0/24', '\u0000', '\n', folder)
  const names = ['DOCKER_HOST', 'DOCKER_CONTEXT', 'DOCKER_CERT_PATH', 'FIREDRILL_PORT', 'FIREDRILL_NETWORK_BASE']
  const more = ['DOCKER_CONFIG', 'FIREDRILL_HOST', 'FIREDRILL_MAVEN']
  fc.assert(
    fc.property(fc.dictionary(fc.constantFrom(...names, ...more), text, { maxKeys: 3 }), (environment) => {
      try {
        const config = loadHostConfig({ DOCKER_CONFIG: folder, ...environment })
        if (config.networkBase !== null) parseNetwork(config.networkBase)
        findEndpoint(config)
      } catch (error) {
        const { message } = error as Error
        assert.ok(error instanceof EnvironmentError || message.startsWith('environment variable '), message)
        assert.match(
          message,
          /^[^\n]*(expected|does not exist|is not a valid Docker|unsupported Docker address|cannot read the certificates)[^\n]*$/,
        )
      }
    }),
    { numRuns: 2000 },
  )
})

for (const [environment, publishedAt, on] of [
  [{}, '127.0.0.1', '127.0.0.1'],
  [{ DOCKER_HOST: 'unix:///run/user/1000/docker.sock' }, '127.0.0.1', '127.0.0.1'],
  [{ DOCKER_HOST: 'tcp://localhost:2375' }, '127.0.0.1', '127.0.0.1'],
  [{ DOCKER_HOST: 'tcp://127.0.0.1' }, '127.0.0.1', '127.0.0.1'],
  [{ DOCKER_HOST: 'tcp://[::1]:2375' }, '127.0.0.1', '127.0.0.1'],
  [{ DOCKER_HOST: 'tcp://docker:2375' }, 'docker', '0.0.0.0'],
  [{ DOCKER_HOST: 'tcp://[2001:db8::7]:2375' }, '2001:db8::7', '0.0.0.0'],
  [{ DOCKER_HOST: 'ssh://me@far' }, '127.0.0.1', '127.0.0.1'],
  [{ FIREDRILL_HOST: '172.17.0.1' }, '172.17.0.1', '0.0.0.0'],
  [{ DOCKER_HOST: 'tcp://docker:2375', FIREDRILL_HOST: '127.0.0.1' }, '127.0.0.1', '127.0.0.1'],
] as const)
  test(`with ${JSON.stringify(environment)} a world is reached at ${publishedAt}`, () => {
    const endpoint = findEndpoint(loadHostConfig({ DOCKER_CONFIG: '/nonexistent', ...environment }))
    assert.deepEqual([endpoint.publishedAt, publishAddress(endpoint)], [publishedAt, on])
  })

for (const host of [
  'docker',
  'tcp://',
  'tcp//x',
  'ssh://-oProxyCommand=x',
  'ssh://`x`@far',
  'ssh://me:secret@far',
  'ssh://far/a:1',
  'http://[',
  'fd://',
])
  test(`DOCKER_HOST=${JSON.stringify(host)} is refused in one line`, () => {
    assert.throws(
      () => findEndpoint(loadHostConfig({ DOCKER_HOST: host })),
      (error) => error instanceof EnvironmentError && /^unsupported Docker address .* unix:\/\//.test(error.message),
    )
  })

test('the default port is 2376 with TLS', (context) => {
  const folder = dockerFolder(context, 'default', {})
  for (const name of ['ca.pem', 'cert.pem', 'key.pem']) writeFileSync(join(folder, name), name)
  const endpoint = findEndpoint(loadHostConfig({ DOCKER_HOST: 'tcp://docker', DOCKER_CERT_PATH: folder }))
  assert.deepEqual([endpoint.options.port, endpoint.options.protocol, endpoint.certificates], [2376, 'https', folder])
})

test('accepts spaces and accents in a socket path, and finds certificates with only DOCKER_TLS_VERIFY set', (context) => {
  const path = '/Users/José Díaz/.colima/docker.sock'
  assert.deepEqual(findEndpoint(loadHostConfig({ DOCKER_HOST: `unix://${path}` })).options, { socketPath: path })
  const folder = dockerFolder(context, 'default', {})
  for (const name of ['ca.pem', 'cert.pem', 'key.pem']) writeFileSync(join(folder, name), name)
  const environment = { DOCKER_HOST: 'tcp://docker', DOCKER_TLS_VERIFY: '1', DOCKER_CONFIG: folder }
  assert.equal(findEndpoint(loadHostConfig(environment)).certificates, folder)
})

test('DOCKER_CONFIG selects the configuration folder', () => {
  assert.equal(settingsFolder(loadHostConfig({ DOCKER_CONFIG: '/elsewhere' })), '/elsewhere')
})
