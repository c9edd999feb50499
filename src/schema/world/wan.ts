// The API of the WAN container: link settings, the clock, the fault ledger and the gateway.
// Every error response (400, 401, 404, 407, 502, 503, 504) has the body {error, reason}.
import { z } from 'zod'
import { type LinkClass, linkClasses, type Site, siteName } from '../topology/sites.ts'
import { bandwidthBps, delayMs, flapPhaseMs, fraction } from '../values.ts'

/** Settings of one directed link, for all traffic or one class. Absent fields stay as they are. */
export const linkSetting = z.strictObject({
  up: z.boolean().optional(),
  delayMs: delayMs.optional(),
  /** Uniform variation as a fraction of the delay: 0.1 means ±10 %. */
  jitter: fraction.optional(),
  /** Probability 0..1 that a packet is dropped. */
  loss: fraction.optional(),
  /** Probability 0..1 that a packet is let through without its delay, so that it overtakes others. */
  reorder: fraction.optional(),
  /** Bits per second; 0 is unlimited. */
  bandwidthBps: z.literal(0).or(bandwidthBps).optional(),
})
export type LinkSetting = z.infer<typeof linkSetting>

/** A flapping schedule: the change is alternately active for `onMs` and inactive for `offMs`. */
export const flapSchedule = z.strictObject({ onMs: flapPhaseMs, offMs: flapPhaseMs })

/** Nothing listens on these ports. Probes of whole links use the first, and probes of filters the second. */
export const discardPort = 9
export const filterProbePort = 7
export const maxFilterAddresses = 256
const addresses = z.array(z.ipv4()).max(maxFilterAddresses)

/** Selects packets on a shared network. `port` matches the TCP or UDP port at either end. */
const packetFilter = z.strictObject({ from: addresses, to: addresses, port: z.int().optional() })
export type PacketFilter = z.infer<typeof packetFilter>

/** GET /counters/:id: the packets that a change's filters have matched, even if it has ended. `traffic` excludes probes. */
export const filterCounters = z.object({ probes: z.number(), traffic: z.number(), dropped: z.number() })
export type FilterCounters = z.infer<typeof filterCounters>

/** Applies a setting to every link from a site in `from` to a different site in `to`. */
export const linkChange = z.strictObject({
  /** Names the change: healing removes all changes with this id. The base settings have the id `base`. */
  id: z.string().min(1),
  from: z.array(siteName).min(1),
  to: z.array(siteName).min(1),
  class: z.enum(linkClasses).optional(),
  /** Applies the setting only to these packets, even within a site, and in addition to that of their link. */
  filter: packetFilter.optional(),
  set: linkSetting,
  /** The schedule starts when the WAN receives the change. Without one, the change is always active. */
  turns: flapSchedule.optional(),
  /** The WAN itself removes the change after this time; absent: it stays until it is healed. */
  expiresInMs: z.number().positive().optional(),
})
export type LinkChange = z.infer<typeof linkChange>

/** POST /links: changes are applied together at one instant. Later changes win over earlier ones, field by field. */
export const linkRequest = z.strictObject({ changes: z.array(linkChange).min(1) })
/** Response to POST /links and DELETE /links/:id. `atNs` is taken right after the change took effect. */
export const linkReply = z.object({ atNs: z.string() })

/** Records when and why a link change, or a fault in the stack's module, ended. */
export const endedFault = z.object({
  id: z.string(),
  why: z.enum(['expired', 'removed', 'replaced']),
  atNs: z.string(),
})
export type EndedFault = z.infer<typeof endedFault>

/** GET /links: the active changes, lowest precedence first, and the effective settings of each link and class. */
export const linksReply = z.object({
  atNs: z.string(),
  /** Start time of the WAN process. Faults in its memory, such as link changes, do not survive a restart. */
  sinceNs: z.string(),
  /** Recently ended changes, oldest first. */
  ended: z.array(endedFault),
  /** `expiresInMs` is the remaining time. */
  layers: z.array(linkChange),
  /** Sites that the stack has isolated. Fencing overrides the layers. */
  fenced: z.array(siteName),
  effective: z.array(linkSetting.required().extend({ from: siteName, to: siteName, class: z.enum(linkClasses) })),
})
export type LinksReply = z.infer<typeof linksReply>

/** GET /clock: the monotonic and wall clocks of the process. */
export const clockReply = z.object({ monotonicNs: z.string(), wallMs: z.number() })

/** GET /cpu-times: cumulative time of all CPUs of the Docker host since boot, in kernel ticks. */
export const cpuTimes = z.object({ all: z.number(), idle: z.number() })
export type CpuTimes = z.infer<typeof cpuTimes>

/** GET /counters. */
export const counters = z.object({
  atNs: z.string(),
  links: z.array(
    z.object({
      from: siteName,
      to: siteName,
      class: z.enum(linkClasses),
      packets: z.number(),
      bytes: z.number(),
      dropped: z.number(),
      /** Packets that skipped the delay because of the `reorder` setting. */
      reordered: z.number(),
    }),
  ),
})
export type Counters = z.infer<typeof counters>

/** The drill name recorded for faults from `fault inject` or the dashboard. No drill renews or heals them. */
export const manualDrill = 'manual'

/** One entry of the ledger of faults: written before the fault is injected, removed after it is proven healed. */
export const ledgerEntry = z.object({
  id: z.string().min(1),
  /** The drill's name, or `manualDrill`. */
  drill: z.string(),
  kind: z.string(),
  target: z.string(),
  /** Data needed to heal the fault. Its format is defined by the fault's handler in chaos/. */
  detail: z.record(z.string(), z.unknown()),
  injectedNs: z.string(),
  expiresNs: z.string(),
  /** True if the fault has no fixed duration, so that the running drill keeps renewing it. */
  leased: z.boolean().optional(),
  /** True once healing has begun. The fault's claims then no longer restrict other faults. */
  healing: z.boolean().optional(),
  /** When healing began. */
  healingNs: z.string().optional(),
  /** Why a heal has failed. Nothing is injected while an entry has this. */
  healFailure: z.string().optional(),
})
export type LedgerEntry = z.infer<typeof ledgerEntry>
/** A removed entry and the time of its removal. */
export const pastEntry = z.object({ entry: ledgerEntry, goneNs: z.string() })
/**
 * The ledger's entries. Returned by DELETE /ledger/:id and by POST /ledger/:id/healing, which sets `healing` if the
 * entry exists. PUT /ledger/:id takes and returns a single `ledgerEntry`.
 */
export const ledgerReply = z.object({ entries: z.array(ledgerEntry) })
/** GET /ledger. `past` lists the entries most recently removed since the WAN started, oldest first. */
export const ledgerHistory = ledgerReply.extend({ past: z.array(pastEntry).default([]) })
export type LedgerHistory = z.infer<typeof ledgerHistory>

/** POST /ledger/:id/heal-failure: sets `healFailure` if the entry exists. */
export const healFailureRequest = z.strictObject({ healFailure: z.string() })

/**
 * POST /ledger/:id/renew: resets the expiry of the entry and of the fault in the WAN's memory. Flap schedules
 * and precedence are unaffected, and expired changes are not revived.
 */
export const renewRequest = z.strictObject({ expiresInMs: z.number().positive() })
/** `renewed` is false if there is no such entry. */
export const renewReply = z.object({ renewed: z.boolean() })

/**
 * The sysctls that the WAN container must be started with, because /proc/sys is read-only in it. Packets return from
 * the TUN device with the source address of another interface, which a reverse-path filter would drop. On a shared
 * network, blanket proxy ARP would capture traffic within a site.
 */
export const wanSysctls = {
  'net.ipv4.ip_forward': '1',
  'net.ipv4.conf.all.proxy_arp': '0',
  'net.ipv4.conf.default.proxy_arp': '0',
  'net.ipv4.conf.all.rp_filter': '0',
  'net.ipv4.conf.default.rp_filter': '0',
} as const

/** Returns the current settings of a link for one traffic class. */
export function effectiveLinkSetting(
  { effective }: LinksReply,
  link: { readonly from: Site; readonly to: Site },
  linkClass: LinkClass,
): LinksReply['effective'][number] | undefined {
  return effective.find(
    (setting) => setting.from === link.from && setting.to === link.to && setting.class === linkClass,
  )
}

/**
 * GET /state/GROUP. A POST replaces the given entries, and deletes those whose value is null. A reset of the world
 * deletes every group.
 */
export const stateEntries = z.record(z.string(), z.unknown())
export type StateEntries = z.infer<typeof stateEntries>
