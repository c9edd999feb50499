import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { committedTarball, fillWorkflow, parsePackageUrl } from './workflow.ts'

const template = readFileSync(join(import.meta.dirname, 'templates/workflow.yml'), 'utf8')

void test('a URL reaches the workflow unchanged', () => {
  for (const url of [
    'git+https://git.example/firedrill.git#semver:^0.1',
    'git+ssh://git@git.example/firedrill.git',
    'git+file:///srv/a "b" $& #c',
    'github:team/firedrill#v1',
    'https://files.example/firedrill-0.1.0.tgz',
  ]) {
    const [, install] = parse(fillWorkflow(template, parsePackageUrl(url), { drill: 'region-loss' })).jobs.drill.steps
    assert.equal(install.env.PACKAGE, url)
  }
})

void test('without a URL, the workflow installs a tarball from .github/', () => {
  const [, install, drill] = parse(fillWorkflow(template, committedTarball, {})).jobs.drill.steps
  assert.match(install.env.PACKAGE, /^\$\{\{ github.workspace \}\}\/\.github\/firedrill\/firedrill-[\d.]+\.tgz$/)
  assert.deepEqual(drill.with, { command: 'map' })
})

void test("an app's workflow loses the region on its schedule, and not for a pull request", () => {
  const { steps } = parse(fillWorkflow(template, committedTarball, { drill: 'database-failover', isApp: true })).jobs
    .drill
  assert.equal(steps.at(-1).with.arguments, 'region-loss')
  assert.match(steps.at(-1).if, /event_name != 'pull_request'/)
})

void test('text that is no URL of a package is refused', () => {
  for (const text of ['', 'firedrill', 'npm:firedrill', './firedrill.tgz', 'https://files.example/${{ github.token }}'])
    assert.throws(() => parsePackageUrl(text), /not a URL that npm can install/, text)
})

void test('a URL that may contain a secret is refused', () => {
  for (const url of [
    'git+https://token@git.example/firedrill.git',
    'git+ssh://git:password@git.example/firedrill.git',
    'https://files.example/firedrill.tgz?token=1',
  ])
    assert.throws(() => parsePackageUrl(url), /has a login or a query/, url)
})
