// The cloud's control plane fails: it is down, or has no machines to give. What runs goes on; only a pattern that has to start or enlarge
// something in a failover notices.
import { z } from 'zod'
import { provisionerFailure, provisionerState } from '#protocol/provisioner.ts'
import { ports } from '#protocol/sites.ts'
import { reasonGiven } from '#runtime/call-refused.ts'
import { exactMs } from '#runtime/exact-ms.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { between, mendProvisioner, readProvisioner } from '#world/view/wan-calls.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { lastsMs } from '../lease.ts'
import { provisionerStaysBroken } from '../proof/sight.ts'
import { askDevice } from '../proof/wan-device.ts'

const breakDetail = z.object({ failure: provisionerFailure, expiresInMs: z.number() })
const device = { secret: 'provisioner', port: ports.provisioner, path: '/provision' }

/** @throws FaultUnproven */
async function expectBrokenBy(world: RunningWorld, id: string): Promise<void> {
  const { brokenBy } = await readProvisioner(world)
  if (brokenBy !== id) throw new FaultUnproven(`expected the provisioner broken by ${id}, saw ${brokenBy ?? 'it work'}`)
}

const common = {
  endsBy: 'the WAN',
  touches: () => ['provisioner'],
  movesRole: 'never',
  holds: () => ['broken:provisioner'],

  // An entry in its ledger could never be healed.
  impossible: (world) =>
    readProvisioner(world).then(
      () => null,
      (error: unknown) =>
        `the world has no provisioner that answers (${reasonGiven(error)}); if an older version made it, recreate it`,
    ),

  inject(world, entry) {
    const body = { id: entry.id, ...breakDetail.parse(entry.detail) }
    const call = { method: 'POST', path: '/provisioner/break', body, reply: provisionerState, timeoutMs: 3000 } as const
    return between(world, () => world.gateway.wan(call))
  },

  endedIn: (_, entry, sight) => provisionerStaysBroken(entry, sight),

  async heal(world) {
    await mendProvisioner(world)
  },

  async isHealed(world) {
    if ((await readProvisioner(world)).broken !== null) return null
    const answer = await askDevice(world, device)
    if (answer === null) return 'the provisioner says that it works; no site is in a state to ask it'
    return answer.status === '400' ? `the provisioner answers region ${answer.region}` : null
  },
} satisfies Partial<FaultHandler>

export const provisionerDown: FaultHandler<'provisioner-down'> = {
  ...common,
  summary: "the cloud's control plane is down: nothing is started, stopped or scaled",
  expected: () => 'what runs goes on; a failover that has to start or enlarge a region waits for the provisioner',
  detail: (_, spec) => ({ failure: { mode: 'down' }, expiresInMs: lastsMs(spec) }),

  async prove(world, entry) {
    await expectBrokenBy(world, entry.id)
    const answer = await askDevice(world, device)
    if (answer === null) return 'the provisioner says that it is down; no site is in a state to ask it'
    if (answer.status !== '503')
      throw new FaultUnproven(
        `expected 503 of the provisioner in region ${answer.region}, saw ${answer.status || 'none'}`,
      )
    return `asked from region ${answer.region}, the provisioner answers 503`
  },
}

const scalingWords = (delayMs: number | undefined): string =>
  delayMs === undefined ? 'refuses to scale a region up' : `scales a region up ${exactMs(delayMs)} late`

export const noCapacity: FaultHandler<'no-capacity'> = {
  ...common,
  summary: 'the cloud has no machines to give: scaling a region up is refused, or comes late',
  expected: (_, { delay }) => `what runs goes on; the provisioner ${scalingWords(delay)}`,
  detail: (_, spec) => ({ failure: { mode: 'no-capacity', delayMs: spec.delay }, expiresInMs: lastsMs(spec) }),

  // Only an order would show more, and it would change the world that is measured.
  async prove(world, entry) {
    await expectBrokenBy(world, entry.id)
    return `the provisioner says that it ${scalingWords(breakDetail.parse(entry.detail).failure.delayMs)}`
  },
}
