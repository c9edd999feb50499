import { join } from 'node:path'
import type { Command } from 'commander'
import { LineCounter } from 'yaml'
import { readText, readYaml, type YamlKind } from '#runbook/read-yaml.ts'
import { checkout } from '#world/host/checkout.ts'
import { checkComposeRoles, parseComposeLayout } from '#world/docker/compose-roles.ts'
import { type Engine, probeEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { Resource, RoleFinding } from '#world/failover-roles.ts'
import { checkLiveRoles } from '#world/live-roles.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { hostConfig, print, printNotice, worldOption, formatWorldFlag } from '../shared.ts'

interface LintOptions {
  readonly world: string
}

interface Report {
  readonly findings: readonly Finding[]
  /** Message to print if there are no findings; null if the check was skipped. */
  readonly clean: string | null
}

interface Finding extends RoleFinding {
  readonly where: string
  readonly resource: Resource
}

/** Compose files may use tags such as `!reset`, and the built-in one has about 200 aliases. */
const composeKind: YamlKind = { label: 'a compose file', maxAliases: 10_000, allowsCustomTags: true }
const shippedFile = 'docker-compose.yml'

export function registerLint(program: Command): void {
  program
    .command('lint')
    .description('check the failover_role labels of Docker resources')
    .argument('[file]', 'Compose file to check (default: the built-in file and the running world)')
    .addOption(worldOption())
    .addHelpText(
      'after',
      '\nExit codes: 0 clean, 1 findings, 3 usage or environment error. See docs/reference/failover-roles.md.',
    )
    .action(async (file: string | undefined, options: LintOptions, command: Command) => {
      const isWorldExplicit = command.getOptionValueSource('world') === 'cli'
      const reports = [await lintFile(file)]
      if (file === undefined || isWorldExplicit) reports.push(await lintWorld(options.world, isWorldExplicit))
      const found = reports.flatMap((each) => each.findings)
      for (const { findings, clean } of reports) {
        for (const each of findings) print(formatFinding(each))
        if (findings.length === 0 && clean !== null) print(clean)
      }
      process.exitCode = found.some((each) => each.verdict !== 'moved') ? 1 : 0
    })
}

function formatFinding({ where, resource, verdict, expected, seen, remedy }: Finding): string {
  return `${where}: ${resource.name}: failover_role ${verdict}: expected ${expected}, found ${seen}; ${remedy}`
}

async function lintFile(file: string | undefined): Promise<Report> {
  const path = file ?? join(checkout, shippedFile)
  const shown = file ?? shippedFile
  const lineCounter = new LineCounter()
  const text = await readText(path, composeKind)
  const document = readYaml(shown, text, lineCounter, composeKind)
  const { resources, findings } = checkComposeRoles(parseComposeLayout(shown, text), {
    file: shown,
    document,
    lineCounter,
  })
  return {
    findings,
    clean: `${shown}: ${resources} services, networks and volumes, all failover_role labels are correct`,
  }
}

/** @throws EnvironmentError if the world was named with --world and is not running */
async function lintWorld(world: string, isExplicit: boolean): Promise<Report> {
  const docker = await runningWorld(world, isExplicit)
  if (docker === null) return { findings: [], clean: null }
  const { resources, findings, unseen } = await checkLiveRoles(docker, world)
  if (unseen !== null) printNotice(`could not query the current Postgres roles in world ${world}: ${unseen}`)
  const clean = `world ${world}: ${resources} containers, networks and volumes, all failover_role labels are correct`
  return { findings, clean }
}

async function runningWorld(world: string, isExplicit: boolean): Promise<Engine['docker'] | null> {
  const config = hostConfig()
  const engine = await probeEngine(config)
  if (engine.state !== 'ready') {
    const reason = `${engine.reason}; ${engine.fix}`
    if (isExplicit) throw new EnvironmentError(reason)
    printNotice(`only the file was checked: ${reason}`)
    return null
  }
  const { docker } = engine.engine
  // If a world named with --world is missing, the caller's inspection reports the error.
  if (isExplicit || (await listWorlds(docker)).includes(world)) return docker
  printNotice(
    `only the file was checked: world ${world} is not running; start it with ./firedrill up${formatWorldFlag(world)}`,
  )
  return null
}
