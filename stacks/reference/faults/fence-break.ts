import { z } from 'zod'
import type { ReferenceTopology } from '#services/shared/reference/topology.ts'
import { ports } from '#protocol/sites.ts'
import { type Fault, FaultUnproven } from '#harness/plugin.ts'
import { faultDurationMs } from '#protocol/fault-lease.ts'
import { namedTarget } from '#protocol/faults.ts'
import { fenceBreak as breakOrder, fenceState } from '#services/shared/reference/fence.ts'
import { deviceFaultStatus, probeDevice } from './wan-device.ts'
import { readFence, repairFenceDevice } from '../control/device-calls.ts'

const breakDetail = z.object({ mode: breakOrder.shape.mode, expiresInMs: z.number() })
const device = { secret: 'fence', port: ports.control, path: '/fence' }
const timeoutMs = 3000

const options = {
  mode: z
    .enum(['refuse', 'silent'])
    .default('silent')
    .meta({ description: '`refuse` rejects fencing requests; `silent` never responds to them.' }),
}

export const fenceBreak: Fault<ReferenceTopology, typeof options> = {
  kind: 'fence-break',
  target: namedTarget('fence device'),
  options,
  examples: [{ target: 'fence device' }],
  summary: 'make the fence device refuse requests or stop responding',
  endsBy: 'the WAN',

  expected: (_, spec) =>
    `requests to fence a region ${spec.mode === 'refuse' ? 'are refused (503)' : 'get no response'}: ` +
    'a failover must wait until it is safe without the device',

  claims: () => ['broken:fence device'],

  detail: (_, spec) => ({ mode: spec.mode, expiresInMs: faultDurationMs(spec) }),

  async inject(world, entry) {
    const body = { id: entry.id, ...breakDetail.parse(entry.detail) }
    return world.wan.time(() =>
      world.gateway.wan({ method: 'POST', path: '/fence/break', body, reply: fenceState, timeoutMs }),
    )
  },

  async prove(world, entry) {
    const { mode } = breakDetail.parse(entry.detail)
    const { broken } = await readFence(world)
    if (broken !== mode)
      throw new FaultUnproven(`the fence device reports failure mode ${String(broken)} instead of ${mode}`)
    const answer = await probeDevice(world, device)
    if (answer === null)
      return `the fence device reports that it is broken (${mode}); no site is available to probe it from`
    const expected = mode === 'refuse' ? '503' : ''
    if (answer.status !== expected)
      throw new FaultUnproven(
        `the fence device returned ${answer.status || 'nothing'} to region ${answer.region}, but should ${expected === '' ? 'not respond' : `return ${expected}`}`,
      )
    return `probed from region ${answer.region}, the fence device ${mode === 'refuse' ? 'returns 503' : 'is silent for 1.5 s'}`
  },

  endedIn: (_, entry, snapshot) => deviceFaultStatus('fence', entry, snapshot),

  async heal(world) {
    await repairFenceDevice(world)
  },

  healUnrecorded: async (world) => ((await repairFenceDevice(world)) ? 'fence device repaired' : null),

  async isHealed(world) {
    if ((await readFence(world)).broken !== null) return null
    const answer = await probeDevice(world, device)
    if (answer === null) return 'the fence device reports that it works; no site is available to probe it from'
    return answer.status === '400' ? `the fence device responds to region ${answer.region} again` : null
  },
}
