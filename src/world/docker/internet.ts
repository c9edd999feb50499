// Gives a container internet access by attaching a second network, which no other container shares and so cannot be
// used to bypass the WAN. Removing that network cuts the open connections, and persists across restarts.
import { creationIdLabel, worldLabel } from './world-containers.ts'
import type Dockerode from 'dockerode'

/** Idempotent. */
export async function setInternetAccess(docker: Dockerode, id: string, isAllowed: boolean): Promise<void> {
  const { Config, NetworkSettings } = await docker.getContainer(id).inspect()
  const name = `firedrill-internet-${id.slice(0, 12)}`
  if (Object.hasOwn(NetworkSettings.Networks, name) === isAllowed) return
  const network = docker.getNetwork(name)
  if (isAllowed) {
    const labels = Object.fromEntries([worldLabel, creationIdLabel].map((label) => [label, Config.Labels[label] ?? '']))
    await docker.createNetwork({ Name: name, Labels: labels })
    await network.connect({ Container: id })
  } else {
    await network.disconnect({ Container: id })
    await network.remove()
  }
}
