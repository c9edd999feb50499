// Asks the fence device or the provisioner from where a controller would: that shows whether chaos has broken it.
import { electorateOf, otherElectors } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import type { RunningWorld } from '#world/running-world.ts'
import { linksState } from '#world/view/wan-calls.ts'
import { runInside, runningNames } from './inside.ts'
import { effectiveOn } from './traffic.ts'

export interface WanDevice {
  /** Of its token, in the secrets file. */
  readonly secret: string
  readonly port: number
  readonly path: string
}

// An order that a working device refuses as malformed (400), so that nothing is ever done by asking. Prints the status, if any.
const ask = ({ secret, port, path }: WanDevice): string => `
[[ $(</run/firedrill/secrets.json) =~ \\"${secret}\\":\\ *\\"([^\\"]+)\\" ]] || exit
exec 3<>/dev/tcp/wan/${port} || exit
printf 'POST ${path} HTTP/1.1\\r\\nhost: wan\\r\\nauthorization: Bearer %s\\r\\ncontent-type: application/json\\r\\n' "\${BASH_REMATCH[1]}" >&3
printf 'content-length: 2\\r\\nconnection: close\\r\\n\\r\\n{}' >&3
read -r -t 1.5 _ status _ <&3 && echo "$status"
`

/** A region whose controller runs and has a link: a device may leave others without an answer even if it works. */
async function findAsker(world: RunningWorld): Promise<Region | null> {
  const [running, state] = [await runningNames(world), await linksState(world)]
  const found = electorateOf(world.topology).find(
    (region) =>
      running.has(`controller.${region}`) &&
      otherElectors(world.topology, region).some(
        (to) => effectiveOn(state, { from: region, to }, 'control')?.up === true,
      ),
  )
  return found ?? null
}

/** The status that the device answers to a controller's container with; empty: nothing within 1.5 s. Null: nobody can ask. */
export async function askDevice(
  world: RunningWorld,
  device: WanDevice,
): Promise<{ readonly region: Region; readonly status: string } | null> {
  const region = await findAsker(world)
  if (region === null) return null
  return { region, status: (await runInside(world, { site: region, service: 'controller' }, ask(device), [])).trim() }
}
