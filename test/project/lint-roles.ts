// Checks the failover_role labels (contributing/world.md#the-failover_role-label).
import '#cli/register.ts'
import { join } from 'node:path'
import { Command } from 'commander'
import { LineCounter } from 'yaml'
import { readText, readYaml, type YamlKind } from '#plan/files/read-yaml.ts'
import { checkout } from '#world/host/checkout.ts'
import { type Engine, probeEngine } from '#world/docker/docker-engine.ts'
import { EnvironmentError } from '#util/errors.ts'
import { listWorlds } from '#world/docker/world-containers.ts'
import { formatWorldFlag, hostConfig, printEntry, printNotice, worldOption } from '#cli/shared.ts'
import { composeText } from '#cli/target/compose-text.ts'
import { readStatus } from '#cli/target/read-status.ts'
import { addTopologyFile, topologyFromOptions } from '#cli/options/topology-options.ts'
import { runScript } from '#test/rigs/run-script.ts'
import {
  checkActualRole,
  checkRoleLabel,
  type LocatedResource,
  observedRoles,
  type Resource,
  type RoleFinding,
} from '#test/unit/roles/failover-roles.ts'
import { readComposeRoles } from '#test/unit/roles/compose-roles.ts'
import { liveResources } from '#test/unit/roles/live-roles.ts'
import { isReference } from '#services/shared/reference/topology.ts'
import type { ControllerStatus } from '#services/shared/reference/controller.ts'
import { openWorldOn } from '#world/docker/open-world.ts'
import { readControllersView } from '#shipped-stacks/reference/control/view-world.ts'
import { asReference, ordersView } from '#shipped-stacks/reference/control/data-set-view.ts'

interface LintOptions {
  readonly world: string
  readonly topology?: string
}

interface Report {
  readonly findings: readonly Finding[]
  /** Message to print if there are no findings; null if the check was skipped. */
  readonly clean: string | null
}

interface Finding extends RoleFinding {
  readonly resource: LocatedResource
}

/** Compose files may use tags such as `!reset`, and the built-in one has about 200 aliases. */
const composeKind: YamlKind = { label: 'a compose file', maxAliases: 10_000, allowsCustomTags: true }
const shippedFile = 'docker-compose.yml'

const script = addTopologyFile(new Command('npm run lint-roles --'))
  .description('check the failover_role labels of Docker resources')
  .argument('[file]', 'Compose file to check (default: the built-in file and the running world)')
  .addOption(worldOption())
  .addHelpText(
    'after',
    '\nExit codes: 0 clean, 1 findings, 3 usage or environment error. See contributing/world.md#the-failover_role-label.',
  )
  .action(async (file: string | undefined, options: LintOptions, command: Command) => {
    const isWorldExplicit = command.getOptionValueSource('world') === 'cli'
    const reports = [await lintFile(file, options)]
    if ((file ?? options.topology) === undefined || isWorldExplicit)
      reports.push(await lintWorld(options.world, isWorldExplicit))
    const found = reports.flatMap((report) => report.findings)
    for (const { findings, clean } of reports) {
      for (const finding of findings) printEntry(formatFinding(finding))
      if (findings.length === 0 && clean !== null) printEntry(clean)
    }
    process.exitCode = found.some((finding) => finding.verdict !== 'moved') ? 1 : 0
  })

await runScript(script)

function formatFinding({ resource, verdict, expected, seen, remedy }: Finding): string {
  return `${resource.where}: ${resource.name}: failover_role ${verdict}: expected ${expected}, found ${seen}; ${remedy}`
}

function check(resources: readonly LocatedResource[], rule: (resource: Resource) => RoleFinding | null): Finding[] {
  return resources.flatMap((resource) => {
    const finding = rule(resource)
    return finding === null ? [] : [{ ...finding, resource }]
  })
}

async function lintFile(file: string | undefined, { topology: name }: LintOptions): Promise<Report> {
  const fallback = await topologyFromOptions({ set: [], ...(name !== undefined && { topology: name }) })
  const isGenerated = file === undefined && name !== undefined
  const shown = isGenerated ? `compose file of ${name}` : (file ?? shippedFile)
  const text = await (isGenerated ? composeText(fallback) : readText(file ?? join(checkout, shippedFile), composeKind))
  const lineCounter = new LineCounter()
  const document = readYaml(shown, text, lineCounter, composeKind)
  const { resources, topology } = readComposeRoles({ file: shown, document, lineCounter })
  const findings = check(resources, (resource) => checkRoleLabel(resource, topology ?? fallback))
  return {
    findings,
    clean: `${shown}: ${resources.length} services, networks and volumes, all failover_role labels are correct`,
  }
}

/** @throws EnvironmentError if the world was named with --world and is not running */
async function lintWorld(world: string, isExplicit: boolean): Promise<Report> {
  const docker = await runningWorld(world, isExplicit)
  if (docker === null) return { findings: [], clean: null }
  const status = await readStatus(docker, world)
  const resources = [...(await liveResources(docker, world))]
  for (const { name, problem } of status.hosts ?? [])
    if (problem === null) resources.push(...(await liveResources(docker, world, name)))
    else printNotice(`host ${name} was not checked: ${problem}`)
  const findings = check(resources, (resource) => checkRoleLabel(resource, status.topology))
  if (isReference(status.topology)) {
    const controllers = status.wanReason === null ? await readControllers(docker, world) : []
    const observed = observedRoles(world, status.topology, controllers)
    findings.push(...check(resources, (resource) => checkActualRole(resource, observed)))
    const reason = status.wanReason ?? 'no controller reports an epoch'
    if (observed.record === null) printNotice(`could not query the current Postgres roles in world ${world}: ${reason}`)
  }
  const clean = `world ${world}: ${resources.length} containers, networks and volumes, all failover_role labels are correct`
  return { findings, clean }
}

async function readControllers(docker: Engine['docker'], name: string): Promise<readonly ControllerStatus[]> {
  await using world = await openWorldOn(docker, name)
  const { controllers } = await readControllersView(ordersView(asReference(world)))
  return Object.values(controllers).flatMap((status) => status ?? [])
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
