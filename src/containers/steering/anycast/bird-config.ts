// Generates the BIRD 2 configuration of a router or an edge, and interprets BIRD's status output.
import type { HealthLevel } from '#schema/steering/agent.ts'
import type { SteeringSettings } from '#schema/steering/settings.ts'
import { type Peering, type Speaker, tunnelAddress } from './peering.ts'

export type Announcement = Readonly<{ level: HealthLevel; isDrained: boolean }>

/**
 * Combines the health of all data sets into one level. A single BGP route serves all of them, so if only some have
 * failed, the route gets a lower preference (`degraded`) instead of being withdrawn.
 * @param levels for each data set, the health of the regions that this router considers, if any
 */
export function serviceLevel(levels: readonly (readonly HealthLevel[])[]): HealthLevel {
  if (levels.flat().every((level) => level === 'down')) return 'down'
  return levels.every((regionLevels) => regionLevels.length === 0 || regionLevels.includes('healthy'))
    ? 'healthy'
    : 'degraded'
}

/**
 * BGP communities, and the amount by which each lowers the local preference. `drained` is GRACEFUL_SHUTDOWN (RFC 8326).
 * The RFC recommends a preference of 0, but a healthy drained region must rank above an unhealthy one.
 */
const marks = {
  drained: { community: '(65535, 0)', penalty: 100 },
  degraded: { community: '(65000, 1)', penalty: 200 },
  down: { community: '(65000, 2)', penalty: 400 },
}
const nearestPreference = 600

const sessionName = ({ site }: Speaker): string => `peer_${site.replaceAll('-', '_')}`

function ownRoute({ address }: Speaker, { level, isDrained }: Announcement, failsOpen: boolean): string {
  if (level === 'down' && !failsOpen) return ''
  const own = [...(level === 'healthy' ? [] : [marks[level]]), ...(isDrained ? [marks.drained] : [])]
  return `route ${address}/32 blackhole { ${own.map(({ community }) => `bgp_community.add(${community}); `).join('')}};`
}

export function birdConfig({ self, peers }: Peering, settings: SteeringSettings, announcement: Announcement): string {
  const penalties = Object.values(marks).map(
    ({ community, penalty }) => `if ${community} ~ bgp_community then bgp_local_pref = bgp_local_pref - ${penalty};`,
  )
  const sessions = peers.map(
    (peer, rank) => `protocol bgp ${sessionName(peer)} from peers {
  neighbor ${tunnelAddress(peer, self)} as ${peer.asNumber};
  default bgp_local_pref ${nearestPreference - rank};
}`,
  )
  return `log stderr all;
router id 0.0.0.${self.id};
protocol device {}
protocol static own { ipv4; ${ownRoute(self, announcement, settings['fail-open'])} }
protocol kernel { ipv4 { export filter { krt_prefsrc = ${self.address}; if source = RTS_BGP then accept; reject; }; }; }
# BFD detects a failure only once it is up. The short idle interval brings it up before BGP.
protocol bfd { accept ipv4 direct; interface "*" { interval 100 ms; idle tx interval 100 ms; multiplier 3; }; }
filter ranked { ${penalties.join('\n  ')} accept; }
template bgp peers {
  local as ${self.asNumber};
  bfd ${settings.bfd ? 'on' : 'off'};
  hold time 90;
  # Graceful restart would keep the route of a dead router.
  graceful restart off;
  # By default, BIRD waits for 60 to 300 s after an error, and for 120 s between connection attempts.
  error wait time 0, 0;
  connect delay time 1;
  connect retry time 2;
  ipv4 { import filter ranked; export where source = RTS_STATIC; };
}
${sessions.join('\n')}
`
}

/** @param output of `show protocols` and `show bfd sessions` */
export function sessionProblems({ self, peers }: Peering, hasBfd: boolean, output: string): string[] {
  const rows = output.split('\n').map((line) => line.trim().split(/\s+/))
  const row = (key: string): readonly string[] => rows.find(([first]) => first === key) ?? []
  return peers.flatMap((peer) => {
    const state = row(sessionName(peer)).slice(5).join(' ')
    if (!state.startsWith('Established')) return [`the BGP session with ${peer.host} is down (${state})`]
    return hasBfd && !row(tunnelAddress(peer, self)).includes('Up') ? [`the BFD session with ${peer.host} is down`] : []
  })
}
