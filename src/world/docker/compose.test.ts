import assert from 'node:assert/strict'
import { test } from 'node:test'
import { composeEnvironment } from './compose.ts'

const here = { host: 'unix:///var/run/docker.sock', certificates: null, options: {} }
const inherited = { PATH: '/bin', HOME: '/home/me', HTTPS_PROXY: 'http://proxy:1', COMPOSE_HTTP_TIMEOUT: '300' }
const own = { DOCKER_HOST: here.host, COMPOSE_PARALLEL_LIMIT: '64', PYTHONWARNINGS: 'ignore' }

for (const name of [
  'FIREDRILL_HOME',
  'FIREDRILL_WORLD',
  'COMPOSE_FILE',
  'COMPOSE_PROJECT_NAME',
  'COMPOSE_PROFILES',
  'COMPOSE_ENV_FILES',
  'COMPOSE_DISABLE_ENV_FILE',
  'COMPOSE_PARALLEL_LIMIT',
  'DOCKER_CONTEXT',
  'DOCKER_DEFAULT_PLATFORM',
  'DOCKER_HOST',
  'DOCKER_CERT_PATH',
  'DOCKER_TLS_VERIFY',
])
  void test(`does not pass the caller's ${name} to compose`, async () => {
    assert.deepEqual(await composeEnvironment({ ...inherited, [name]: 'theirs' }, here), { ...inherited, ...own })
  })

void test("passes firedrill's own TLS certificates to compose", async () => {
  const remote = { host: 'tcp://docker:2376', certificates: '/certificates', options: {} }
  assert.deepEqual(await composeEnvironment({ DOCKER_CERT_PATH: '/theirs' }, remote), {
    ...own,
    COMPOSE_HTTP_TIMEOUT: '240',
    DOCKER_HOST: remote.host,
    DOCKER_CERT_PATH: '/certificates',
    DOCKER_TLS_VERIFY: '1',
    REQUESTS_CA_BUNDLE: '/certificates/ca.pem',
  })
})
