// Reads and changes the fixed IPv4 addresses of a container.
import type Dockerode from 'dockerode'

async function readEndpoints(container: Dockerode.Container) {
  const { NetworkSettings } = await container.inspect()
  return Object.entries(NetworkSettings.Networks).flatMap(([network, { IPAMConfig, Aliases }]) => {
    const address = (IPAMConfig as { IPv4Address?: string } | null)?.IPv4Address
    return address ? { network, address, aliases: Aliases as string[] } : []
  })
}

export async function readAddresses(container: Dockerode.Container): Promise<readonly string[]> {
  return (await readEndpoints(container)).map(({ address }) => address)
}

export async function replaceAddresses(
  docker: Dockerode,
  container: Dockerode.Container,
  replacements: Readonly<Record<string, string>>,
): Promise<void> {
  for (const { network, address, aliases } of await readEndpoints(container)) {
    const replacement = replacements[address]
    if (replacement === undefined) continue
    const settings = { IPAMConfig: { IPv4Address: replacement }, Aliases: aliases }
    await docker.getNetwork(network).disconnect({ Container: container.id })
    await docker.getNetwork(network).connect({ Container: container.id, EndpointConfig: settings })
  }
}
