// The reference stack's WAN module (src/containers/wan/extension.ts): the fence device, the provisioner and the intents.
import { electorateOf, sitesOf } from '#schema/topology/layout.ts'
import { ports } from '#schema/topology/sites.ts'
import { referenceSecrets, requireReference } from '#services/shared/reference/config.ts'
import type { WanContext, WanExtension } from '#containers/wan/extension.ts'
import { servicePorts } from '#services/shared/ports.ts'
import { createFenceListener, FenceDevice } from './fence-device.ts'
import { addIntentRoutes } from './intents.ts'
import { createProvisionerListener, Provisioner } from './provisioner.ts'
import { addFenceRoutes, addProvisionerRoutes } from './routes.ts'
import { wanAddress } from './site-addressing.ts'

export const secretNames = Object.keys(referenceSecrets.shape)

export function createExtension({ config, links, stateFolder, log }: WanContext): WanExtension {
  const layout = requireReference(config.topology)
  const device = new FenceDevice(layout, `${stateFolder}/fence.json`, links, log)
  const provisioner = new Provisioner(layout, `${stateFolder}/provisioner.json`, log)
  return {
    async listen(secrets) {
      const tokens = referenceSecrets.parse(secrets)
      for (const site of sitesOf(layout)) {
        const listener = createFenceListener({ layout, device, links, token: tokens.fence })
        await listener.listen({ host: wanAddress(config.addressPlan, site), port: ports.control })
      }
      for (const site of electorateOf(layout)) {
        const listener = createProvisionerListener(provisioner, tokens.provisioner, () => links.isControlCut(site))
        await listener.listen({ host: wanAddress(config.addressPlan, site), port: servicePorts.provisioner })
      }
    },
    addRoutes(gateway) {
      addFenceRoutes(gateway, device, layout)
      addProvisionerRoutes(gateway, provisioner)
      addIntentRoutes(gateway, `${stateFolder}/intents.json`)
    },
    snapshot: () => ({ fence: device.state(), provisioner: provisioner.state() }),
    renewFault(id, expiresInMs) {
      for (const { breakage } of [device, provisioner]) breakage.renew(id, expiresInMs)
    },
  }
}
