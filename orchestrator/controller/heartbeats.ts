// Receives the heartbeats of controllers and agents, for all data sets on one UDP port.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import type { Heartbeat } from '#services/shared/reference/heartbeat.ts'
import type { Region } from '#schema/topology/sites.ts'
import { decodeHeartbeats } from '#services/shared/clients/heartbeat.ts'
import { hybridClock } from '#util/hybrid-clock.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { HeartbeatOrder } from './core/heartbeat-order.ts'

/**
 * Passes each authentic heartbeat to the controller of its data set, unless a newer one has overtaken it.
 * @param controllers by the name of their data set
 * @throws Error if the port is in use
 */
export async function receiveHeartbeats(
  electorate: readonly Region[],
  key: string,
  controllers: ReadonlyMap<string, { received(heartbeat: Heartbeat): void }>,
): Promise<void> {
  const orders = new Map([...controllers.keys()].map((name) => [name, new HeartbeatOrder()]))
  const socket = createSocket('udp4', (datagram) => {
    for (const heartbeat of decodeHeartbeats(datagram, key)) {
      if (!electorate.includes(heartbeat.region) || orders.get(heartbeat.dataSet)?.accept(heartbeat) !== true) continue
      hybridClock.receive(heartbeat.hybrid)
      controllers.get(heartbeat.dataSet)?.received(heartbeat)
    }
  })
  await once(socket.bind(servicePorts.heartbeat), 'listening')
  // A failed read is a lost heartbeat, and must not end the process.
  socket.on('error', () => undefined)
}
