import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memberUrl, parseDatabaseUrl } from './url.ts'

void test('parses a host list with optional ports', () => {
  assert.deepEqual(parseDatabaseUrl('postgresql://me:p%40ss@one,two:5433/shop?sslmode=require'), {
    scheme: 'postgres',
    hosts: [
      { host: 'one', port: 5432 },
      { host: 'two', port: 5433 },
    ],
    user: 'me',
    password: 'p@ss',
    path: 'shop',
    parameters: { sslmode: 'require' },
    tls: { mode: 'require' },
  })
})

void test('a member URL keeps the port and a password with reserved characters', () => {
  const member = parseDatabaseUrl(memberUrl('postgres://me:p@/?:#%@one,two:5433/shop', 'two'))
  assert.deepEqual([member.hosts, member.password, member.path], [[{ host: 'two', port: 5433 }], 'p@/?:#%', 'shop'])
})

void test('the member URL for Sentinel addresses Redis, even on the host of a Sentinel', () => {
  const { scheme, hosts, path } = parseDatabaseUrl(memberUrl('redis+sentinel://one,two/main', 'one'))
  assert.deepEqual([scheme, hosts, path], ['redis', [{ host: 'one', port: 6379 }], ''])
})

void test('rejects invalid URLs without quoting the password', () => {
  for (const url of [
    'oracle://:hunter2@one',
    'postgres://me:hunter2',
    'etcd://:hunter2@one,',
    'etcd://one:70000',
    'redis+sentinel://:hunter2@one',
    'redis://one/hunter2',
    'postgres://one?sslmode=hunter2',
  ])
    assert.throws(
      () => parseDatabaseUrl(url),
      (error) => error instanceof RangeError && !error.message.includes('hunter2'),
      url,
    )
})

void test("derives the TLS mode from each product's parameters, also for a member", () => {
  for (const [url, mode] of Object.entries({
    'postgres://one': undefined,
    'postgres://one?sslmode=require&sslrootcert=ca.pem': 'verify-ca',
    'mariadb://one?ssl-mode=VERIFY_IDENTITY': 'verify-full',
    'mongodb://one?tls=true': 'verify-full',
    'etcd://one?cacert=ca.pem': 'verify-full',
    'rediss+sentinel://one/main': 'verify-full',
  }))
    for (const text of [url, memberUrl(url, 'two')]) assert.equal(parseDatabaseUrl(text).tls.mode, mode, text)
})

void test('rejects parameters that would be ignored at the cost of security', () => {
  for (const query of [
    'sslcrl=a',
    'channel_binding=require',
    'ssl=true&sslmode=disable',
    'sslmode=prefer&sslrootcert=a',
    'sslmode=verify-ca',
    'dbname=other',
  ])
    assert.throws(() => parseDatabaseUrl(`postgres://one?${query}`), RangeError, query)
})

void test('accepts the schemes of SQLAlchemy and IPv6 addresses', () => {
  const url = 'postgresql+psycopg2://me:secret@[::1]:5433,[2001:db8::2]/shop'
  const hosts = [
    { host: '::1', port: 5433 },
    { host: '2001:db8::2', port: 5432 },
  ]
  assert.partialDeepStrictEqual(parseDatabaseUrl(url), { scheme: 'postgres', hosts })
  assert.deepEqual(parseDatabaseUrl(memberUrl(url, '::1')).hosts, [hosts[0]])
  assert.equal(parseDatabaseUrl('mariadb+pymysql://one/shop').scheme, 'mysql')
})

void test('refuses a URL that another client would read differently', () => {
  for (const url of [
    'postgres://me:secret@one/shop?application_name=ops@localhost',
    'postgres://one/shop?user=me@two',
    'postgres://me:1234/secret@one/shop',
    'redis://:se@cr/et@one',
    'postgres://me:secret@one?password=other',
    'mongodb://one?w=1&w=majority',
  ])
    assert.throws(() => parseDatabaseUrl(url), /ambiguous/, url)
  for (const password of ['se@cret', 'se/cret+', 'p@s:s/w?o#r%d "&$é'])
    assert.equal(parseDatabaseUrl(`postgres://me:${password}@one/shop`).password, password)
})
