import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { findBuildProxies } from './build-proxies.ts'

describe('build proxies', () => {
  let folder = ''
  const socket = 'unix:///var/run/docker.sock'
  const config = (content: unknown): string => {
    const file = join(folder, 'config.json')
    writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content))
    return file
  }
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'firedrill-proxies-'))
  })
  after(() => rmSync(folder, { recursive: true }))

  test('the environment overrides the Docker configuration', () => {
    const file = config({ proxies: { default: { httpProxy: 'http://far:1', httpsProxy: 'http://far:2' } } })
    assert.deepEqual(findBuildProxies({ HTTP_PROXY: 'http://near:3', no_proxy: 'intern' }, file, socket), {
      buildArguments: { HTTP_PROXY: 'http://near:3', https_proxy: 'http://far:2', no_proxy: 'intern' },
      onLoopback: false,
    })
  })

  test('an entry for this Docker host overrides the default entry', () => {
    const proxies = { default: { httpProxy: 'http://far:1' }, [socket]: { httpProxy: 'http://own:1', noProxy: '*.x' } }
    const file = config({ proxies })
    assert.deepEqual(findBuildProxies({}, file, socket).buildArguments, { http_proxy: 'http://own:1', no_proxy: '*.x' })
    assert.deepEqual(findBuildProxies({}, file, 'tcp://x').buildArguments, { http_proxy: 'http://far:1' })
  })

  test('a missing or invalid configuration gives no proxies', () => {
    const none = { buildArguments: {}, onLoopback: false }
    assert.deepEqual(findBuildProxies({}, join(folder, 'missing.json'), socket), none)
    for (const bad of ['{', '[]', '{"proxies":7}', '{"proxies":{"default":{"httpProxy":7}}}'])
      assert.deepEqual(findBuildProxies({ http_proxy: '' }, config(bad), socket), none)
  })

  test('detects a proxy on localhost', () => {
    for (const near of ['http://127.0.0.1:3128', 'localhost:3128', 'http://[::1]:8080', 'http://user:word@127.1.2.3:1'])
      assert.equal(findBuildProxies({ https_proxy: near }, 'none', socket).onLoopback, true, near)
    for (const far of ['http://10.0.0.1:3128', 'proxy.intern:3128', 'http://127.example:1'])
      assert.equal(findBuildProxies({ https_proxy: far }, 'none', socket).onLoopback, false, far)
    assert.equal(findBuildProxies({ no_proxy: 'localhost,127.0.0.1' }, 'none', socket).onLoopback, false)
  })
})
