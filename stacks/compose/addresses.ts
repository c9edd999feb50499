// Gives every container a fixed address on each of the stack's networks. Stated subnets and static addresses are kept.
import { parseNetwork } from '#world/docker/address-range.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import type { ComposeProject, ComposeService } from './compose-model.ts'

export interface Network {
  readonly name: string
  readonly subnet: string
  readonly gateway: string
  readonly wan: string
  /** Returns an unused address. @throws EnvironmentError if there is none */
  allocate(): string
}

/** The networks that a service is attached to. */
export function attachmentsOf({ networks, network_mode: mode = 'bridge' }: ComposeService): ComposeService['networks'] {
  if (mode !== 'bridge') return {}
  return Object.keys(networks).length === 0 ? { default: { aliases: [] } } : networks
}

export function networkNames({ services }: ComposeProject): readonly string[] {
  return [...new Set(Object.values(services).flatMap((service) => Object.keys(attachmentsOf(service))))]
}

/** An external network has no subnet in the file, so use the smallest usual one that contains its static addresses. */
function subnetAround([first, ...rest]: readonly string[]): string | undefined {
  if (first === undefined) return undefined
  const prefix = (octets: number): string => first.split('.', octets).join('.')
  return rest.every((each) => each.startsWith(`${prefix(3)}.`)) ? `${prefix(3)}.0/24` : `${prefix(2)}.0.0/16`
}

/** @param prefixes a free /24 for each of `networkNames`, such as `198.18.0` */
export function planNetworks(project: ComposeProject, prefixes: readonly string[]): readonly Network[] {
  return networkNames(project).map((name, index) => {
    const taken = Object.values(project.services).flatMap(({ networks }) => networks[name]?.ipv4_address ?? [])
    const stated = project.networks[name]?.ipam.config.find((each) => each.subnet?.includes('.'))?.subnet
    const subnet = stated ?? subnetAround(taken) ?? `${prefixes[index]}.0/24`
    const { first, end } = parseNetwork(subnet)
    // Allocate downwards from the broadcast address, because static addresses are usually low.
    let last = end - 1
    const allocate = (): string => {
      last -= 1
      if (last <= first)
        throw new EnvironmentError(
          `the subnet ${subnet} of network ${name} has no room for the WAN and the load clients. Use a larger one.`,
        )
      const address = [24, 16, 8, 0].map((shift) => (last >>> shift) & 255).join('.')
      return taken.includes(address) ? allocate() : address
    }
    return { name, subnet, gateway: allocate(), wan: allocate(), allocate }
  })
}
