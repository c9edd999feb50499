// Every steering container runs an agent, which configures and supervises its program. This is the agents' common API
// (on ports.steering, with the bearer token `control`). They also serve GET /events.
import { z } from 'zod'
import { nanoseconds } from '../nanoseconds.ts'
import { regionName } from '../topology/sites.ts'
import { percent } from './settings.ts'

/** The service address that every region announces, from TEST-NET-1 (RFC 5737). */
export const anycastAddress = '192.0.2.1'
/** HAProxy adds this response header, which names the region that it chose. */
export const regionHeader = 'x-firedrill-region'

/** The HTTP service behind the steering. Agents and load clients read it as JSON from FIREDRILL_ORIGINS. */
export const origins = z.object({
  /** The host name of each region's entry point. A region without one receives no traffic. */
  hosts: z.record(regionName, z.string()),
  /** Each data set has its own DNS name, and the same port at every hop. */
  dataSets: z.array(z.object({ name: z.string(), port: z.int(), home: regionName, regions: z.array(regionName) })),
  /** `health-check.url`, or the stack's default. Null if the hosts push their readiness (readiness.ts), which also routes writes. */
  healthUrl: z.string().nullable(),
  /** Set if no region is checked, so that only an operator moves traffic. */
  isManual: z.boolean().optional(),
  /** Set if the hosts may close a connection that has been idle for a few seconds, as most web servers do. */
  closesIdleConnections: z.boolean().optional(),
  /** How long a proxy waits for a response. */
  timeoutMs: z.number(),
})
export type Origins = z.infer<typeof origins>

/** PUT /traffic: the operator's overrides. An agent keeps the one with the highest version, also across restarts. */
export const trafficOverrides = z.object({
  /** Grows with every change, and is at least the Unix time of the change in ns; 0 initially. */
  version: nanoseconds,
  /** `percent` of the traffic that would go to a region goes to `to` instead, or by default to the next nearest region. */
  shifts: z.record(regionName, z.object({ percent, to: regionName.optional() })),
  /** These regions are used only if no other is healthy. */
  drained: z.array(regionName),
})
export type TrafficOverrides = z.infer<typeof trafficOverrides>

/** `servfail` returns SERVFAIL, `silent` drops queries, `stale` keeps the old records, and `empty` returns NODATA. */
export const dnsFailureModes = ['servfail', 'silent', 'stale', 'empty'] as const
/** With `blind`, every health check that the agent makes fails. */
export const failureMode = z.enum([...dnsFailureModes, 'blind'])
export type FailureMode = z.infer<typeof failureMode>

/**
 * PUT /failures/MODE injects a failure until DELETE /failures/MODE, its expiry or a restart. POST /failures/MODE/renew
 * resets the expiry, if the failure is still in force.
 */
export const failureLease = z.strictObject({ expiresInMs: z.number().positive() })

/** A `degraded` region, such as one that serves stale reads, is used only if none is `healthy`. */
export const healthLevel = z.enum(['healthy', 'degraded', 'down'])
export type HealthLevel = z.infer<typeof healthLevel>

/** The fraction of traffic by region. It adds up to 1, or is empty if there is no route. */
export const trafficSplit = z.record(regionName, z.number())
export type TrafficSplit = z.infer<typeof trafficSplit>

/** The response to GET /status and to every call above. */
export const agentStatus = z.object({
  /** Faults of the agent's own program, such as a BGP session that is down. */
  problems: z.array(z.string()),
  /** For each region that it checks and does not use, the reason, such as `GET http://app.a:8080/healthz: status 404`. */
  unhealthy: z.record(regionName, z.string()),
  /** Where this agent sends traffic, by data set. Empty in a DNS server. */
  routes: z.record(
    z.string(),
    /** `detail` is a short text in the mode's own terms, such as `192.0.2.1 via AS 65001` or `A 198.18.3.3, TTL 12`. */
    z.object({ writes: trafficSplit, reads: trafficSplit, detail: z.string() }),
  ),
  traffic: trafficOverrides,
  failures: z.array(failureMode),
})
export type AgentStatus = z.infer<typeof agentStatus>
