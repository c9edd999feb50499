import { existsSync, readFileSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { dirname, join, normalize, relative, resolve } from 'node:path'
import type { Command } from 'commander'
import { RunbookInvalid } from '#plan/files/problems.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import { makeFolder, tryReadFile } from '#util/files.ts'
import { loadDefinition } from '#compose/load/definition.ts'
import { describeThirdParties } from '#compose/load/external-hosts.ts'
import { type Outline, readOutline } from '#compose/load/outline.ts'
import { checkout, firedrill } from '#world/host/checkout.ts'
import { topologyName } from '#plan/runbook/project.ts'
import { findComposeFiles } from '../target/compose-files.ts'
import { draftTopology } from '#compose/init/draft.ts'
import { committedTarball, type DraftedDrill, fillWorkflow, parsePackageUrl } from '#compose/init/workflow.ts'
import { formatTopologyFlag } from '../next-step.ts'
import { hostConfig, print, printNotice } from '../shared.ts'
import { topologyFileSchema } from '../topology-file-schema.ts'
import { collectRepeatedOption } from '../options/topology-options.ts'

interface InitOptions {
  readonly from: readonly string[]
  readonly installFrom?: string
}

/**
 * The name of the project's own copy of the JSON Schema. Editors need a copy, because firedrill's installation path
 * differs between machines, and the schema has no public URL.
 */
const schemaName = '.firedrill.schema.json'

export function registerInit(program: Command): void {
  program
    .command('init')
    .description('create firedrill.yaml and a workflow for your compose file')
    .argument('[folder]', "folder to write to (default: the compose file's)")
    .option(
      '--from <compose-file>',
      'compose file (repeatable; default: those that Compose would use)',
      collectRepeatedOption,
      [],
    )
    .option(
      '--install-from <url>',
      'git or tarball URL from which the workflow installs firedrill (default: a committed tarball)',
    )
    .action(init)
}

async function init(folder: string | undefined, { from, installFrom }: InitOptions): Promise<void> {
  if (folder?.trim() === '') throw new EnvironmentError('the folder name is empty; specify a folder, or omit it')
  const source = installFrom === undefined ? committedTarball : parsePackageUrl(installFrom)
  const paths = from.length > 0 ? from.map((path) => resolve(path)) : await findComposeFiles(folder ?? '.')
  if (paths.length === 0)
    throw new EnvironmentError(
      `found no compose file in this folder or above; name it with --from. To drill the built-in stack instead, run ${firedrill} run region-loss`,
    )
  await initProject(folder ?? relative('.', dirname(paths[0]!)), paths, source)
}

async function initProject(folder: string, paths: readonly string[], packageSource: string): Promise<void> {
  const { environment } = hostConfig()
  const compose = paths.map((path) => relative(folder, path))
  const outline = await readOutline(paths, environment)
  const draft = draftTopology(outline, { compose, environment })
  const template = (name: string): string => readFileSync(join(checkout, 'src/compose/init/templates', name), 'utf8')
  const workflow = fillWorkflow(template('workflow.yml'), packageSource, draft)
  const files = [
    { name: topologyName, text: `# yaml-language-server: $schema=./${schemaName}\n${draft.text}` },
    { name: schemaName, text: await topologyFileSchema() },
    { name: '.github/workflows/firedrill.yml', text: workflow },
  ]
  if (draft.needsDriver)
    for (const name of ['driver/driver.py', 'driver/Dockerfile']) files.push({ name, text: template(name) })
  await writeNewFiles(folder, files)
  for (const { name } of files) print(`created ${join(folder, name)}`)
  for (const warning of [...draft.warnings, ...findBuildWarnings(outline, folder)]) printNotice(`warning: ${warning}`)
  const thirdParties = describeThirdParties(outline)
  if (thirdParties !== null) printNotice(thirdParties)
  const topology = join(folder, topologyName)
  const steps = nextSteps(draft).map((step) => `${firedrill} ${step}${formatTopologyFlag(topology)}`)
  try {
    await loadDefinition(topology)
  } catch (error) {
    if (!(error instanceof RunbookInvalid)) throw error
    print(`\n${error.message}\n`)
    steps.unshift(`edit ${topology}`)
  }
  print(`next: ${steps.join('\nthen: ')}`)
}

/** An app needs a recorded write before it can lose its region, whereas a cluster's workload is complete. */
function nextSteps({ drill, isApp }: DraftedDrill): readonly string[] {
  if (drill === undefined) return ['map']
  return isApp ? ['record', 'run region-loss'] : ['run region-loss']
}

/**
 * Warns if a Dockerfile copies the whole project folder, including the topology and the reports. Such an image changes
 * with every edit and every drill, so the world would have to be recreated each time.
 */
function findBuildWarnings({ services }: Outline, folder: string): readonly string[] {
  if (tryReadFile(join(folder, '.dockerignore'))?.includes('firedrill')) return []
  for (const [name, { build }] of services) {
    const { context, dockerfile = 'Dockerfile' } = (build ?? {}) as { context?: string; dockerfile?: string }
    if (context !== resolve(folder)) continue
    if (/^(COPY|ADD) +(--\S+ +)*\.\/? /m.test(tryReadFile(resolve(context, dockerfile)) ?? ''))
      return [
        `the image of ${name} contains this whole folder. Add ${topologyName} and drills to .dockerignore, or every edit needs a new world.`,
      ]
  }
  return []
}

interface NewFile {
  readonly name: string
  readonly text: string
}

/**
 * Writes the files, but never overwrites one. @throws EnvironmentError if a file already exists or cannot be written
 */
async function writeNewFiles(folder: string, files: readonly NewFile[]): Promise<void> {
  const existing = files.map(({ name }) => join(folder, name)).filter((file) => existsSync(file))
  if (existing.length > 0)
    throw new EnvironmentError(
      `refusing to overwrite ${existing.join(', ')}; choose another folder, as in ${firedrill} init FOLDER, or move the existing files`,
    )
  const written: string[] = []
  try {
    for (const { name, text } of files) {
      makeFolder(dirname(join(folder, name)))
      await using file = await open(join(folder, name), 'wx')
      written.push(join(folder, name))
      await file.writeFile(text)
    }
  } catch (error) {
    // Leftover files would make the next attempt fail.
    for (const file of written) await rm(file, { force: true })
    throw new EnvironmentError(
      `cannot write to ${normalize(folder)} (${messageOf(error)}); choose another folder, for example: ${firedrill} init ~/drills`,
      { cause: error },
    )
  }
}
