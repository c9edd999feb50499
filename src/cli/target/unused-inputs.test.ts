import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { firedrillInProcess } from '#test/rigs/in-process.ts'

const runbook = 'title: Wait\nload: { rate: 20/s }\nmethod: [{ hold: 5s }]'
const topology = "compose: docker-compose.yml\nworkload: { check: { get: 'http://app/' } }"
const project = {
  'docker-compose.yml': 'services: { app: { image: app } }',
  'firedrill.yaml': topology,
  'gamedays/wait.yml': runbook,
}

/** Returns the files that the command calls unused, relative to the project. */
async function unusedIn(context: TestContext, files: Record<string, string>, ...argv: string[]): Promise<string[]> {
  const folder = writeProject(context, { ...project, ...files })
  const words = argv.map((word) => word.replace('./', `${folder}/`))
  const { exitCode, stderr } = await firedrillInProcess(...words, '--topology', join(folder, 'firedrill.yaml'))
  assert.equal(exitCode, 0, stderr)
  const notes = stderr.replaceAll(/\s+/g, ' ').matchAll(/note: (.*?) (?:is|are) not used/g)
  return [...notes].flatMap(([, names]) => names!.replaceAll(`${folder}/`, '').split(/, | and /))
}

for (const command of [['validate'], ['run', '--dry-run']])
  test(`${command[0]} names the files that look like inputs but are unused`, async (context) => {
    const unused = {
      'firedrill.yml': topology,
      'gamedays/LOUD.YAML': runbook,
      'gamedays/db/wait.yaml': runbook,
      'recovery_plan.yaml': '',
      'docker-compose.override.yml': '',
    }
    assert.deepEqual(await unusedIn(context, unused, ...command), Object.keys(unused))
  })

test('files that are listed or named on the command line are used', async (context) => {
  const files = {
    'firedrill.yaml': topology.replace('docker-compose.yml', '[docker-compose.yml, compose.override.yaml]'),
    'compose.override.yaml': 'services: { app: { user: me } }',
    '.env': 'A=1',
    'gamedays/db/wait.yaml': runbook,
    'gamedays/README.md': '',
  }
  assert.deepEqual(await unusedIn(context, files, 'validate', './gamedays/db'), [])
})

test('a file in COMPOSE_FILE and a .env in the wrong folder are named', async (context) => {
  const files = {
    'firedrill.yaml': topology.replace('docker-compose.yml', 'app/compose.yaml'),
    'app/compose.yaml': project['docker-compose.yml'],
    'app/more.yaml': '',
    'app/.env': 'COMPOSE_FILE=compose.yaml:more.yaml',
    '.env': 'A=1',
  }
  assert.deepEqual(await unusedIn(context, files, 'validate'), ['app/more.yaml', '.env'])
})
