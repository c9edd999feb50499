// Probes the fence device or the provisioner from a controller's container, to verify that a fault has broken it.
import { type FaultSnapshot, type FaultStatus, wanFaultStatus } from '#protocol/fault-status.ts'
import { effectiveLinkSetting, type LedgerEntry } from '#protocol/wan.ts'
import { electorateOf, otherElectors } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { runInside, runningContainerNames } from '#harness/plugin.ts'
import { deviceFaultState } from '#services/shared/reference/device-fault.ts'
import type { ReferenceWorld } from '../control/data-set-view.ts'

export interface WanDevice {
  /** Key of the device's token in the secrets file. */
  readonly secret: string
  readonly port: number
  readonly path: string
}

// Sends an empty request, which a working device rejects with 400 and without side effects. Prints the HTTP status, if any.
const probeScript = ({ secret, port, path }: WanDevice): string => `
[[ $(</run/firedrill/secrets.json) =~ \\"${secret}\\":\\ *\\"([^\\"]+)\\" ]] || exit
exec 3<>/dev/tcp/wan/${port} || exit
printf 'POST ${path} HTTP/1.1\\r\\nhost: wan\\r\\nauthorization: Bearer %s\\r\\ncontent-type: application/json\\r\\n' "\${BASH_REMATCH[1]}" >&3
printf 'content-length: 2\\r\\nconnection: close\\r\\n\\r\\n{}' >&3
read -r -t 1.5 _ status _ <&3 && echo "$status"
`

/** Finds a connected region with a running controller. Even a working device may not respond to an isolated region. */
async function findProbeSource(world: ReferenceWorld): Promise<Region | null> {
  const [running, state] = [await runningContainerNames(world), await world.wan.readLinksState()]
  const found = electorateOf(world.topology).find(
    (region) =>
      running.has(`controller.${region}`) &&
      otherElectors(world.topology, region).some(
        (to) => effectiveLinkSetting(state, { from: region, to }, 'control')?.up === true,
      ),
  )
  return found ?? null
}

/** Returns the HTTP status, which is empty after a timeout of 1.5 s. Returns null if no region can send the probe. */
export async function probeDevice(
  world: ReferenceWorld,
  device: WanDevice,
): Promise<{ readonly region: Region; readonly status: string } | null> {
  const region = await findProbeSource(world)
  if (region === null) return null
  return {
    region,
    status: (await runInside(world, { site: region, service: 'controller' }, probeScript(device), [])).trim(),
  }
}

export function deviceFaultStatus(
  device: 'fence' | 'provisioner',
  entry: LedgerEntry,
  snapshot: FaultSnapshot,
): FaultStatus {
  const what = `${device === 'fence' ? 'fence device' : device} failure`
  return wanFaultStatus(entry, snapshot, (wan) => {
    const { brokenBy, ended } = deviceFaultState.parse(wan[device])
    return { isThere: brokenBy === entry.id, ended, what }
  })
}
