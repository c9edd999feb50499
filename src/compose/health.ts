// Determines the roles of a compose stack's members, and whether the stack is healthy.
import type { Member } from '#schema/topology/data-set.ts'
import { type Peers, rolesReply } from '#schema/load/driver.ts'
import { messageOf } from '#util/errors.ts'
import { type ContainerFacts, includesTarget, type Target, targetName, wanTarget } from '#schema/topology/service.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { readFenced } from '#world/fence.ts'
import { quoteOutput } from '#util/quoted-output.ts'
import { composeServices, type ComposeTopology, listStandbyApps, membersOf } from './topology.ts'
import { isDrained } from '#world/steering/traffic.ts'

export type ComposeWorld = ContainerWorld<ComposeTopology>

/** The `primary.exec` command as JSON, in the WAN container. It may contain a password, so it is not in the topology. */
export const roleCommandFile = '/var/lib/firedrill/wan/role-command.json'

const probeTimeoutMs = 5000

type MemberStatus = Member & { readonly problem: string | null; readonly peers?: Peers | undefined }

export interface HealthProblem {
  readonly message: string
  /** A sentence for the user, if the problem prevents the startup. */
  readonly remedy?: string | undefined
  /** The container whose log is most likely to explain the problem. */
  readonly target: Target | undefined
  /** True if Docker reported the problem, rather than a role probe or the workload. */
  readonly isOfContainer?: true
}

const roleCommands = new WeakMap<ComposeWorld, readonly string[]>()

async function execRoleCommand(world: ComposeWorld, member: Target): Promise<Pick<MemberStatus, 'role' | 'problem'>> {
  const command =
    roleCommands.get(world) ?? (JSON.parse((await world.exec(wanTarget, ['cat', roleCommandFile])).stdout) as string[])
  roleCommands.set(world, command)
  const { exitCode, stdout, stderr } = await world.exec(member, command, probeTimeoutMs)
  if (exitCode <= 1) return { role: exitCode === 0 ? 'primary' : 'standby', problem: null }
  const output = world.redact(stdout + stderr).trim()
  return { role: 'down', problem: `primary.exec exited with ${exitCode}: ${quoteOutput(output.slice(0, 200))}` }
}

/**
 * Reads the role of each member. The probe runs inside the member's region, so that a partition does not hide its role.
 * Never rejects.
 */
export async function readMembers(world: ComposeWorld): Promise<readonly MemberStatus[]> {
  const { roleProbe } = world.topology
  const containers = roleProbe === 'none' ? await world.containers().catch(() => []) : []
  const probe = async (member: Target): Promise<Pick<MemberStatus, 'role' | 'problem'>> => {
    if (roleProbe === 'exec') return execRoleCommand(world, member)
    if (roleProbe === 'none')
      return { role: findContainer(containers, member)?.state === 'running' ? 'primary' : 'down', problem: null }
    const call = { method: 'GET', path: '/roles', reply: rolesReply, timeoutMs: probeTimeoutMs } as const
    const { members } = await world.gateway.control(`client.${member.site}`, call)
    return members.find(({ service }) => service === member.service) ?? { role: 'down', problem: 'it was not probed' }
  }
  const statuses: readonly MemberStatus[] = await Promise.all(
    membersOf(world.topology).map(async ({ service, site }) => ({
      ...(await probe({ service, site }).catch((error: unknown) => ({
        role: 'down' as const,
        problem: messageOf(error),
      }))),
      service,
      site,
    })),
  )
  const standbys = statuses.find(({ role }) => role === 'primary')?.peers?.standbys
  return statuses.map(({ peers, ...member }) => {
    // Match a standby by address only if that address is unique. Members behind local poolers all report loopback.
    const isUnique = statuses.filter((other) => other.peers?.address === peers?.address).length === 1
    if (member.role !== 'standby' || !peers?.address || !isUnique) return member
    return { ...member, replication: standbys?.[peers.address] }
  })
}

export function findContainer(containers: readonly ContainerFacts[], target: Target): ContainerFacts | undefined {
  return containers.find((container) => targetName(container) === targetName(target))
}

function containerProblem(isJob: boolean, facts: ContainerFacts | undefined): string | null {
  if (facts === undefined) return 'does not exist'
  const { state, exitCode, health = 'healthy' } = facts
  if (state === 'exited') return isJob && exitCode === 0 ? null : `exited with status ${exitCode}`
  if (state !== 'running') return state === 'created' ? 'has not started' : `is ${state}`
  if (isJob) return 'has not finished'
  return health === 'healthy' ? null : 'has not passed its health check'
}

/** Whether a manual failover has begun: the home region has lost its users, or its database is fenced. Without one, the app counts. */
export async function hasLeftHome(world: ComposeWorld): Promise<boolean> {
  const { home, laggingStores, entryPoints } = world.topology
  const database = targetName({ service: laggingStores![0] ?? entryPoints!.hosts[home]!, site: home })
  const [fenced, hasNoUsers] = await Promise.all([readFenced(world), isDrained(world, home)])
  return hasNoUsers || fenced.includes(database)
}

/** The apps of the standby region that have exited, and that no restart policy will start again. */
export function findExitedStandbyApps(topology: ComposeTopology, containers: readonly ContainerFacts[]) {
  return listStandbyApps(topology).filter((app) => findContainer(containers, app)?.state === 'exited')
}

/**
 * The services that should run: all but the dormant ones that have never run, and those that are fenced. An app that has exited in the standby does not keep a drill from starting, which reports it.
 */
export async function listExpectedServices(world: ComposeWorld, containers: readonly ContainerFacts[]) {
  const { topology } = world
  const fenced = topology.regions.length > 1 ? await readFenced(world) : []
  const hasStandby = topology.hasManualFailover && !(await hasLeftHome(world))
  const exited = hasStandby ? findExitedStandbyApps(topology, containers) : []
  return composeServices(topology)
    .filter((service) => !service.isDormant || findContainer(containers, service)?.state !== 'created')
    .filter((service) => !fenced.includes(targetName(service)) && !includesTarget(exited, service))
}

/**
 * Finds the stack's problems. A healthy stack has finished its jobs, passes its health checks, and has one primary that
 * all other members follow.
 * @param provenByRequests services whose first health check is not awaited
 */
export async function findHealthProblems(
  world: ComposeWorld,
  provenByRequests: readonly Target[] = [],
): Promise<readonly HealthProblem[]> {
  const containers = await world.containers()
  const expected = await listExpectedServices(world, containers)
  const stopped = expected
    .map((target) => ({ target, facts: findContainer(containers, target) }))
    .filter(({ target }) => !includesTarget(provenByRequests, target))
    // A container that has not started is waiting for another one, whose problem is the cause.
    .toSorted((left, right) => Number(left.facts?.state === 'created') - Number(right.facts?.state === 'created'))
    .flatMap(({ target, facts }) => {
      const problem = containerProblem(target.kind === 'job', facts)
      return problem === null
        ? []
        : [{ target, message: `${targetName(target)} ${problem}`, isOfContainer: true as const }]
    })
  if (stopped.length > 0 || world.topology.roleProbe === 'none') return stopped
  const members = (await readMembers(world)).filter((member) => includesTarget(expected, member))
  const problems = members
    .filter(({ role, problem }) => role === 'down' || problem !== null)
    .map((target) => ({ target, message: `${targetName(target)}: ${target.problem ?? 'not responding'}` }))
  const primaries = members.filter(({ role }) => role === 'primary').map(targetName)
  if (primaries.length === 1) return problems
  const message =
    primaries.length === 0 ? 'no member is primary' : `${primaries.join(' and ')} each claim to be primary`
  const remedy = primaries.length > 1 ? 'If they are shards, or all accept writes, set "primary: none".' : undefined
  return [...problems, { target: members[0], message, remedy }]
}
