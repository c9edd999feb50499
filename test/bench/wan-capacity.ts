// Finds the highest packet rate at which one WAN link keeps its delay.
import { z } from 'zod'
import { discardPort } from '#schema/world/wan.ts'
import { percentile } from '#judge/measure/incidents/windows.ts'
import { areasOf } from '#schema/topology/layout.ts'
import { ports } from '#schema/topology/sites.ts'
import type { ContainerWorld } from '#world/running-world.ts'
import { type Target, targetName } from '#schema/topology/service.ts'

const accuracy = { roundTripMs: 80, errorP95Ms: 2, loss: 0.001 }
const packetRates = [2500, 5000, 10_000, 15_000, 20_000, 30_000, 45_000, 60_000, 90_000, 120_000]
const packetBytes = 1200 // Includes 28 bytes of headers, and fits into the MTU of an overlay network.

// The kernel's own timing of a TCP handshake (tcp_info) excludes the generator's scheduling delays.
// A stalled generator catches up by at most 2 ms, because a longer burst would be a higher load than the requested one.
const probeScript = `
const { address } = await dns.promises.lookup(process.argv[1]), rate = process.argv[2]
const udp = dgram.createSocket('udp4'), payload = Buffer.alloc(${packetBytes - 28}), sockets = [], startMs = performance.now()
let sent = 0, lastMs = startMs
const load = rate > 0 && setInterval(() => {
  const count = Math.round(Math.min(2, performance.now() - lastMs) * rate / 1000)
  lastMs = performance.now()
  for (let i = 0; i < count; i++) udp.send(payload, ${discardPort}, address, (error) => error || sent++)
}, 1)
while (sockets.length < 100) sockets.push(net.connect(${ports.control}, await pause(load ? 20 : 100, address)))
await pause(200)
clearInterval(load)
const seconds = (performance.now() - startMs) / 1000
await pause(300)
const lines = child_process.execSync('ss -tinHO state established dst ' + address).toString()
const rtts = sockets.map(({ localPort }) => Number(RegExp(':' + localPort + ' .* rtt:([0-9.]+)').exec(lines)?.[1]))
process.stdout.write(JSON.stringify({ sent, seconds, rtts }), () => process.exit())`
const probeReply = z.object({ sent: z.number(), seconds: z.number(), rtts: z.array(z.number().catch(Infinity)) })
type Probe = z.infer<typeof probeReply>

/** Times 100 handshakes in ms while sending `rate` datagrams per second. An unanswered handshake is `Infinity`. */
export async function probeLink(world: ContainerWorld, from: Target, to: string, rate = 0): Promise<Probe> {
  const { exitCode, stdout, stderr } = await world.exec(from, ['node', '-e', probeScript, to, String(rate)])
  if (exitCode !== 0) throw new Error(`the probe from ${targetName(from)} to ${to} failed: ${stderr.trim()}`)
  return probeReply.parse(JSON.parse(stdout))
}

type LoadStep = Readonly<Record<'packetsPerSecond' | 'mbitPerSecond' | 'errorP95Ms' | 'loss', number>>
/** `highest` is null if no step was accurate, and a lower bound if the generator was the limit. */
export type WanCapacity = Readonly<{ highest: LoadStep | null; limit: 'wan' | 'generator'; steps: readonly LoadStep[] }>

/** Ends when a rate is inaccurate twice, because a single stall of the machine is not the WAN's limit. */
async function findCapacity(send: (rate: number) => Promise<Probe & { arrived: number }>): Promise<WanCapacity> {
  const steps: LoadStep[] = []
  const attempt = async (rate: number): Promise<LoadStep | null> => {
    const { sent, seconds, rtts, arrived } = await send(rate)
    const errors = rtts.map((rtt) => Math.abs(rtt - accuracy.roundTripMs))
    const load = { packetsPerSecond: sent / seconds, mbitPerSecond: (sent * packetBytes * 8) / seconds / 1e6 }
    const step = { ...load, errorP95Ms: percentile(errors, 0.95)!, loss: 1 - arrived / sent }
    steps.push(step)
    return step.errorP95Ms <= accuracy.errorP95Ms && step.loss <= accuracy.loss ? step : null
  }
  let highest: LoadStep | null = null
  for (const rate of packetRates) {
    const step = (await attempt(rate)) ?? (await attempt(rate))
    if (step === null) return { highest, limit: 'wan', steps }
    if (highest === null || step.packetsPerSecond > highest.packetsPerSecond) highest = step
    if (step.packetsPerSecond < 0.7 * rate) break
  }
  return { highest, limit: 'generator', steps }
}

/** Loads the link from the first client area to the last region of a temporary world, whose delay stays changed. */
export async function measureCapacity(world: ContainerWorld, signal: AbortSignal): Promise<WanCapacity> {
  const from = { site: areasOf(world.topology)[0]!, service: 'client' }
  const to = { site: world.topology.regions.at(-1)!, service: 'gate' }
  const ends = [from.site, to.site]
  await world.wan.changeLinks([{ id: 'bench', from: ends, to: ends, set: { delayMs: accuracy.roundTripMs / 2 } }])
  // The kernel counts datagrams to closed ports (NoPorts), so no receiving process can fall behind.
  const arrived = async (): Promise<number> =>
    z.coerce.number().parse(/^Udp: \d+ (\d+)/m.exec((await world.exec(to, ['cat', '/proc/net/snmp'])).stdout)?.[1])
  return findCapacity(async (rate) => {
    signal.throwIfAborted()
    const before = await arrived()
    return { ...(await probeLink(world, from, targetName(to), rate)), arrived: (await arrived()) - before }
  })
}

export function describeCapacity({ highest, limit, steps }: WanCapacity): string {
  const format = (step: LoadStep): string =>
    `${step.packetsPerSecond.toFixed(0)} packets/s, ${step.mbitPerSecond.toFixed(0)} Mbit/s (p95 delay error ${step.errorP95Ms.toFixed(2)} ms, loss ${(100 * step.loss).toFixed(2)}%)`
  const last = format(steps.at(-1)!)
  if (highest === null) return `WAN capacity: unknown. The lowest load was inaccurate: ${last}. Use an idle machine.`
  if (limit === 'generator') return `WAN capacity: at least ${format(highest)}.\nThe load generator was the limit.`
  return `WAN capacity: ${format(highest)}.\nThe WAN was the limit at ${last}.`
}
