// The subscriptions of services to a managed store.
import { z } from 'zod'

/** The kind that is recorded for a session if the store cannot determine whether it is a subscription. */
export const possibleSubscription = 'possible subscription'
const subscriptionKind = z.enum(['subscription', 'replication stream', 'blocking consumer', possibleSubscription])

/** The reply to POST /stores/SERVICE/sessions of a load client. */
export const storeSessions = z.object({
  sessions: z.array(z.object({ address: z.string(), port: z.number(), kind: subscriptionKind.nullable() })).readonly(),
})
export type StoreSession = z.infer<typeof storeSessions>['sessions'][number]

/** The subscribers that a store listed at one time, in ms from the drill's origin. */
export const subscriberList = z.object({
  store: z.string(),
  atMs: z.number(),
  subscribers: z.array(z.object({ service: z.string(), kind: subscriptionKind })).readonly(),
})
export type SubscriberList = z.infer<typeof subscriberList>
