import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { codeBlocks, type GuideStep, stepsOf } from '#test/docs/guide.ts'
import { follow, home, read, setUpGuides } from '#test/rigs/guides.ts'
import { startPostgresPair } from '#test/rigs/postgres-pair.ts'

setUpGuides()

void test('your cluster', (context) => follow(context, stepsOf(read('how-to/your-cluster.md')), 'examples/sentinel'))
void test('your backups', (context) =>
  follow(context, stepsOf(read('how-to/restore-in-place.md')), 'examples/backups/pg-dump'))

void test('CI, in the project of the backup guide', async (context) => {
  const files = stepsOf(read('how-to/restore-in-place.md')).filter(({ kind }) => kind === 'file')
  const commands = codeBlocks(read('how-to/ci.md'))
    .flatMap(({ language, text }) => (language === 'sh' ? (text.match(/^firedrill .*/gm) ?? []) : []))
    .map((command): GuideStep => ({ kind: 'command', command, output: [] }))
  await follow(context, [...files, ...commands], 'examples/backups/pg-dump')
  assert.match(readFileSync(join(home, 'examples/backups/pg-dump/results/junit.xml'), 'utf8'), /failures="0"/)
})

void test('a real environment', async (context) => {
  await using pair = await startPostgresPair()
  await follow(context, stepsOf(read('how-to/real-environment.md')), 'real', {
    variables: { DATABASE_URL: pair.url() },
    async during(watch) {
      await watch.untilPrinted(/watching/)
      await watch.untilAcked(100)
      await pair.run('pg_ctl -D primary stop -m fast')
      await watch.untilPrinted(/DOWN/)
      await pair.run('pg_ctl -D standby promote')
      await watch.untilAcked(100)
      watch.child.kill('SIGINT')
    },
  })
})
