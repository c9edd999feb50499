// A subscription is a subject of its own, because a working pool hides its loss in the service's traffic.
import type { ObservedService } from '#schema/record/service-recovery.ts'
import type { SubscriberList } from '#schema/record/subscriptions.ts'
import { policy } from '../../policy.ts'
import type { Scene, Symptom } from './symptom.ts'

export interface LostSubscription extends Symptom {
  readonly store: string
  readonly kind: string
}

/** The subscriptions that were in every list of the healthy period, and are in none since the fault. */
export function findLostSubscriptions({ name }: ObservedService, scene: Scene): readonly LostSubscription[] {
  const { services, observed, disturbed, dueMs, map, ignore } = scene
  // Replicas may elect one of them to subscribe.
  const isListed = ({ subscribers }: SubscriberList, kind: string): boolean =>
    subscribers.some((own) => own.kind === kind && map.peersOf(name).includes(own.service))
  return [...Map.groupBy(scene.subscribers, ({ store }) => store)].flatMap(([store, lists]) => {
    const isLost = services.some((service) => service.name === store && service.isLost)
    const [idle, ...loaded] = lists.filter(({ atMs }) => atMs < disturbed.fromMs)
    if (isLost || loaded.length === 0 || ignore.dependencies.includes(`${name} -> ${store}`)) return []
    const later = lists.filter(({ atMs }) => atMs >= disturbed.toMs && atMs <= observed.toMs)
    const isOverdue = later.length >= policy.minFailures && later.at(-1)!.atMs > dueMs
    const state = isOverdue ? 'failed' : 'open'
    return idle!.subscribers
      .filter(({ service, kind }) => service === name && loaded.every((list) => isListed(list, kind)))
      .filter(({ kind }) => !later.some((list) => isListed(list, kind)))
      .map(({ kind }) => ({ service: name, store, kind, state, needsTime: state === 'open' }))
  })
}
