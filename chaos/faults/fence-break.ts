// The fence device is broken: it refuses every order, or never answers.
import { z } from 'zod'
import { ports } from '#protocol/sites.ts'
import { fenceBreak as breakOrder, fenceState } from '#protocol/wan.ts'
import { FaultUnproven, type FaultHandler } from '../fault.ts'
import { lastsMs } from '../lease.ts'
import { fenceStaysBroken } from '../proof/sight.ts'
import { askDevice } from '../proof/wan-device.ts'
import { between, mendFenceDevice, readFence } from '#world/view/wan-calls.ts'

const breakDetail = z.object({ mode: breakOrder.shape.mode, expiresInMs: z.number() })
const device = { secret: 'fence', port: ports.control, path: '/fence' }
const timeoutMs = 3000

export const fenceBreak: FaultHandler<'fence-break'> = {
  summary: 'the fence device is broken: it refuses orders, or never answers',
  endsBy: 'the WAN',

  expected: (_, spec) =>
    `orders to fence a region ${spec.mode === 'refuse' ? 'are refused (503)' : 'get no answer'}: ` +
    'a failover must wait until it is safe without the device',

  touches: () => ['fence device'],
  movesRole: 'never',
  holds: () => ['broken:fence device'],

  detail: (_, spec) => ({ mode: spec.mode, expiresInMs: lastsMs(spec) }),

  async inject(world, entry) {
    const body = { id: entry.id, ...breakDetail.parse(entry.detail) }
    return between(world, () =>
      world.gateway.wan({ method: 'POST', path: '/fence/break', body, reply: fenceState, timeoutMs }),
    )
  },

  async prove(world, entry) {
    const { mode } = breakDetail.parse(entry.detail)
    const { broken } = await readFence(world)
    if (broken !== mode) throw new FaultUnproven(`expected the fence device to say ${mode}, saw ${String(broken)}`)
    const answer = await askDevice(world, device)
    if (answer === null) return `the fence device says that it is broken (${mode}); no site is in a state to ask it`
    const expected = mode === 'refuse' ? '503' : ''
    if (answer.status !== expected)
      throw new FaultUnproven(
        `expected ${expected === '' ? 'no answer' : expected} of the fence device in region ${answer.region}, saw ${answer.status || 'none'}`,
      )
    return `asked from region ${answer.region}, the fence device ${mode === 'refuse' ? 'answers 503' : 'is silent for 1.5 s'}`
  },

  endedIn: (_, entry, sight) => fenceStaysBroken(entry, sight),

  async heal(world) {
    await mendFenceDevice(world)
  },

  async isHealed(world) {
    if ((await readFence(world)).broken !== null) return null
    const answer = await askDevice(world, device)
    if (answer === null) return 'the fence device says that it works; no site is in a state to ask it'
    return answer.status === '400' ? `the fence device answers region ${answer.region} again` : null
  },
}
