// Runs a container's health check where Docker has no result of its own: after a start, and after a pause.
// Docker marks a container as unhealthy when it is paused, and keeps that mark until its next check, which may be
// minutes away. The mark is recognized from Docker's own state, so it does not matter which process paused the container.
import { setTimeout as sleep } from 'node:timers/promises'
import type Dockerode from 'dockerode'
import type { ContainerFacts } from '#schema/topology/service.ts'
import { dockerAt } from '../remote-hosts/host-client.ts'
import { runInContainer } from './docker-output.ts'

/** Docker's defaults. */
const defaults = { timeoutMs: 30_000, retries: 3 }
/** A listing waits this long for a check. A slower check continues, and a later listing has its result. */
const patienceMs = 2000

type Health = NonNullable<ContainerFacts['health']>

/** firedrill's own check of a container that was paused. */
interface Recheck {
  /** The start time of Docker's latest check. A newer check outdates this one. */
  readonly dockerCheckedAt: string | undefined
  health: Health
  /** Set while the check runs. It resolves after `patienceMs` at the latest. */
  waiting?: Promise<unknown> | undefined
}

/** Also true if the container has no health check. */
async function passesCheck(
  container: Dockerode.Container,
  { Config }: Dockerode.ContainerInspectInfo,
): Promise<boolean> {
  const { Test: [kind = 'NONE', ...words] = [], Timeout: timeoutNs } = Config.Healthcheck ?? {}
  if (kind === 'NONE') return true
  const argv = kind === 'CMD-SHELL' ? ['/bin/sh', '-c', ...words] : words
  const limitMs = timeoutNs ? timeoutNs / 1e6 : defaults.timeoutMs
  const settings = { what: 'the health check did not finish', limitMs, variables: [], maxBytes: undefined }
  // As in Docker, a check that times out or cannot start has failed.
  const result = await runInContainer(container, argv, settings).catch(() => null)
  return result?.exitCode === 0
}

/** Apart from a pause, only a full series of failed checks makes a container unhealthy. */
function hasFailedItsChecks({ State, Config }: Dockerode.ContainerInspectInfo): boolean {
  return (State.Health?.FailingStreak ?? 0) >= (Config.Healthcheck?.Retries || defaults.retries)
}

export class HealthChecks {
  readonly #docker: Dockerode
  /** The IDs of the containers that have passed `run` before Docker's first check. */
  readonly #passedEarly = new Set<string>()
  /** By container ID. */
  readonly #rechecks = new Map<string, Recheck>()

  constructor(docker: Dockerode) {
    this.#docker = docker
  }

  /** Runs a container's check now. Also returns true if it has none. */
  async run(container: Dockerode.Container): Promise<boolean> {
    const hasPassed = await passesCheck(container, await container.inspect())
    if (hasPassed) this.#passedEarly.add(container.id)
    return hasPassed
  }

  /** Discards the results of a container whose state is changed. */
  forget(id: string): void {
    this.#passedEarly.delete(id)
    this.#rechecks.delete(id)
  }

  /** Corrects the health of listed containers. */
  correct(containers: readonly ContainerFacts[]): Promise<readonly ContainerFacts[]> {
    return Promise.all(containers.map((facts) => this.#correct(facts)))
  }

  async #correct(facts: ContainerFacts): Promise<ContainerFacts> {
    const { id, state, health } = facts
    if (state === 'running' && health === 'starting')
      return this.#passedEarly.has(id) ? { ...facts, health: 'healthy' } : facts
    if (state === 'running' && health === 'unhealthy') return { ...facts, health: await this.#verifyUnhealthy(facts) }
    this.forget(id)
    return facts
  }

  /** A check that has passed counts until Docker's next one. A failed one is repeated, because the server may recover. */
  async #verifyUnhealthy({ id, host }: ContainerFacts): Promise<Health> {
    this.#passedEarly.delete(id)
    const container = dockerAt(this.#docker, host).getContainer(id)
    // The container or its host may have vanished since the listing, which the next listing reports.
    const inspected = await container.inspect().catch(() => null)
    if (inspected === null || hasFailedItsChecks(inspected)) return 'unhealthy'
    const dockerCheckedAt = inspected.State.Health?.Log?.at(-1)?.Start
    const known = this.#rechecks.get(id)
    const isCurrent = known !== undefined && known.dockerCheckedAt === dockerCheckedAt
    const recheck: Recheck = isCurrent ? known : { dockerCheckedAt, health: 'starting' }
    this.#rechecks.set(id, recheck)
    if (recheck.health !== 'healthy' && recheck.waiting === undefined) {
      const check = async (): Promise<void> => {
        recheck.health = (await passesCheck(container, inspected)) ? 'healthy' : 'unhealthy'
        recheck.waiting = undefined
      }
      recheck.waiting = Promise.race([check(), sleep(patienceMs, null, { ref: false })])
    }
    await recheck.waiting
    return recheck.health
  }
}
