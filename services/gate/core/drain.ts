// Pure rules that route writes during and after a drain: serve locally, delay, forward or reject.
import type { z } from 'zod'
import type { drainRequest } from '#services/shared/reference/permit.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { Authority } from './authority.ts'

export type DrainRequest = z.infer<typeof drainRequest>

/** `sinceEpoch`: the highest epoch known when the drain began. */
export type Drain = Readonly<{ request: DrainRequest; sinceEpoch: number; untilMs: number }>

export type WriteRoute =
  | { readonly kind: 'open' }
  /** Delay the write, because this region is about to receive the next epoch. */
  | { readonly kind: 'hold'; readonly untilMs: number }
  /** Forward to that region's gate, which delays the write until it is ready. */
  | { readonly kind: 'forward'; readonly to: Region; readonly untilMs: number }
  | { readonly kind: 'elsewhere'; readonly primary: Region }

/** How long a former write region keeps forwarding writes, in addition to the DNS TTL, so that steering can follow. */
export const forwardingGraceMs = 3000

/** Returns null for a stale request, that is, one whose epoch is not above the current epoch. */
export function acceptDrain(authority: Authority, request: DrainRequest, nowMs: number): Drain | null {
  if (request.epoch <= authority.epoch) return null
  return { request, sinceEpoch: authority.epoch, untilMs: nowMs + request.holdMs }
}

/** Whether a write region has been announced for a later epoch since the drain began. */
export function isSuperseded(authority: Authority, drain: Drain): boolean {
  return authority.writeRegion !== null && authority.writeRegion.epoch > drain.sinceEpoch
}

/** A drain lasts until it expires or is superseded. */
export function isDraining(authority: Authority, drain: Drain | null, nowMs: number): drain is Drain {
  return drain !== null && nowMs < drain.untilMs && !isSuperseded(authority, drain)
}

/** @param movedUntilMs end of the forwarding grace period after this region stopped being the write region */
export function routeWrite(authority: Authority, drain: Drain | null, movedUntilMs: number, nowMs: number): WriteRoute {
  if (isDraining(authority, drain, nowMs)) {
    const { forwardTo } = drain.request
    if (forwardTo === authority.region) return { kind: 'hold', untilMs: drain.untilMs }
    return { kind: 'forward', to: forwardTo, untilMs: drain.untilMs }
  }
  const primary = authority.writeRegion?.region ?? null
  if (primary === null || primary === authority.region) return { kind: 'open' }
  if (nowMs < movedUntilMs) return { kind: 'forward', to: primary, untilMs: movedUntilMs }
  return { kind: 'elsewhere', primary }
}
