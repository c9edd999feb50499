// Determines from the compose file how each container returns after it has stopped.
import type { Service } from '#schema/topology/service.ts'
import type { ComposeService } from './compose-model.ts'
import type { Outline } from './outline.ts'
import { recognize } from './recognize.ts'
import type { Instance } from './topology.ts'

/** As in Compose, `deploy.restart_policy` overrides `restart`. */
function restartPolicyOf({ restart, deploy }: ComposeService): NonNullable<Service['restartPolicy']> {
  const policy = deploy.restart_policy ? (deploy.restart_policy.condition ?? 'any') : String(restart)
  if (policy.startsWith('on-failure')) return 'on-failure'
  return ['always', 'unless-stopped', 'any'].includes(policy) ? 'always' : 'no'
}

export function withLifecycle(instance: Instance, outline: Outline): Instance {
  const { site, source, role } = instance
  if (site === null) return instance
  const service = outline.services.get(source)!
  return {
    ...instance,
    restartPolicy: restartPolicyOf(service),
    isAppOrProxy: role === 'service' && [undefined, 'balancer'].includes(recognize(source, service)),
    hasStaticAddress: Object.values(service.networks).some(({ ipv4_address: address }) => address !== undefined),
  }
}
