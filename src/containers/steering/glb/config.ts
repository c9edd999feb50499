// Generates HAProxy's configuration (https://docs.haproxy.org/3.0/configuration.html). Each data set has a backend with
// one server per region. A route change only sets weights and variables, so it closes no connection: a write that is held
// during a switchover must still be answered.
import { roundTripMs } from '#schema/topology/layout.ts'
import type { Region } from '#schema/topology/sites.ts'
import { type Origins, regionHeader } from '#schema/steering/agent.ts'
import type { SteeringConfig } from '#util/config.ts'
import { checkUrl } from '../health.ts'
import type { Route } from './route.ts'

export const socketPath = '/tmp/haproxy.sock'

/** `regions` are in order of preference. */
export type Backend = Origins['dataSets'][number] & { route: Route }

/** HAProxy's weights end at 256. A total of 200 makes whole percentages exact. */
export const weightOf = ({ split }: Route, region: Region): number => Math.round((split[region] ?? 0) * 200)

/** The outcome is `failed` if no connection was established, and `unknown` once the request may have been sent. */
function ownError(status: number, outcome: 'failed' | 'unknown', reason: string): string {
  const body = JSON.stringify({ error: 'load balancer', outcome, reason, primary: null })
  return `http-error status ${status} content-type application/json string '${body}'`
}

function proxy({ settings, origins }: SteeringConfig, { name, port, regions, route }: Backend): string {
  const errors = settings['eject-after']
  return `
frontend ${name}
  bind :${port}
  log stderr format raw local0
  option httplog
  option dontlog-normal
  http-after-response set-header ${regionHeader} %[srv_name] if { srv_id -m found }
  default_backend ${name}
backend ${name}
  log global
  balance roundrobin
  ${route.writeRegion ? `use-server %[var(proc.writes${port},${route.writeRegion})] unless { method GET HEAD OPTIONS }` : ''}
  # An outlier is only logged, and never marked down, because it remains a last resort.
  ${errors ? `default-server check inter 24h fall 1000000000 observe layer7 error-limit ${errors} on-error fail-check` : ''}
  ${regions.map((region) => `server ${region} ${origins.hosts[region]}:${port} weight ${weightOf(route, region)}`).join('\n  ')}`
}

/**
 * Generates a region's health check. The TCP connection must be established within `inter`, which needs only the
 * server's kernel. The response may then take `timeout`. A lost region is therefore detected quickly, while a busy one
 * is tolerated.
 */
function check({ settings, origins, topology, site }: SteeringConfig, region: Region, isInUse: boolean): string {
  const { interval, timeout, fall, rise } = settings['health-check']
  const { host, hostname, port, pathname, search } = checkUrl(origins, region)
  const interMs = Math.ceil(Math.max(interval, 2 * roundTripMs(topology, site, region), isInUse ? 0 : 1000))
  return `
backend check.${region}
  log global
  option httpchk
  http-check send meth GET uri ${pathname}${search} ver HTTP/1.1 hdr host ${host}
  timeout check ${Math.ceil(timeout)}
  server ${region} ${hostname}:${port || 80} check inter ${interMs} fastinter ${Math.ceil(interval / 5)} fall ${fall} rise ${rise}`
}

/** Check results are logged to standard output, and failed requests to standard error. */
export function haproxyConfig(
  config: SteeringConfig,
  backends: readonly Backend[],
  checked: readonly Region[],
): string {
  const isInUse = (region: Region): boolean => backends.some(({ route }) => weightOf(route, region) > 0)
  return `global
  log stdout format raw local0
  nbthread 1
  # HAProxy derives maxconn from this limit or the container's (sometimes 1,024), whichever is lower.
  fd-hard-limit 8100
  max-spread-checks 1ms
  stats socket ${socketPath} level admin
defaults
  mode http
  option log-health-checks
  # Connections to the broadcast address fail at once. It stands in until the host name resolves.
  default-server init-addr libc,255.255.255.255
  # HAProxy uses its idle connections in turn, so after a burst it would reuse one just as the server closes it.
  ${config.origins.closesIdleConnections ? 'default-server pool-purge-delay 100ms' : ''}
  # Never retry, so that each operation is exactly one attempt.
  retries 0
  timeout connect 1s
  timeout server ${Math.ceil(config.origins.timeoutMs)}
  timeout client 10s
  timeout http-request 10s
  timeout http-keep-alive 60s
  # Keepalives close idle connections to a dead region. A stale one would fail the first request after recovery.
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 1s
  srvtcpka-cnt 2
  ${ownError(500, 'unknown', 'internal error in the load balancer')}
  ${ownError(502, 'unknown', 'the region closed the connection before responding')}
  ${ownError(503, 'failed', 'no connection to the region')}
  ${ownError(504, 'unknown', 'the region did not respond in time')}
${backends.map((backend) => proxy(config, backend)).join('')}
${checked.map((region) => check(config, region, isInUse(region))).join('')}
`
}
