// Creates Swarm overlay networks for plain containers.
import type Dockerode from 'dockerode'
import { messageOf } from '#util/errors.ts'

export interface Overlay {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  /** By default, Swarm chooses a subnet. */
  readonly addresses?: Readonly<{ Subnet: string; Gateway?: string; IPRange?: string }>
  readonly internal: boolean
  readonly encrypted: boolean
  /** Docker subtracts the size of its own headers. */
  readonly underlayMtu: number
}

export function createOverlay(manager: Dockerode, overlay: Overlay): Promise<Dockerode.Network> {
  return manager.createNetwork({
    Name: overlay.name,
    Driver: 'overlay',
    Attachable: true,
    Internal: overlay.internal,
    Labels: overlay.labels,
    IPAM: { Driver: 'default', Config: overlay.addresses ? [overlay.addresses] : [] },
    Options: {
      'com.docker.network.driver.mtu': String(overlay.underlayMtu),
      ...(overlay.encrypted && { encrypted: '' }),
    },
  })
}

/**
 * Calls `start` once more if Docker has given up attaching a container to an overlay. Docker waits 20 s for that, but
 * a healthy node that joins a network occasionally waits 30 s for the state of its peers.
 */
export async function retryAttachment(start: () => Promise<unknown>): Promise<void> {
  try {
    await start()
  } catch (error) {
    if (!/attach(ing)? to network .*deadline exceeded/.test(messageOf(error))) throw error
    await start()
  }
}
