// The ways in which clients find a region. A new one also needs its line in services/client/locate.ts and observe/dashboard/steering.ts.
export const steeringNames = ['glb', 'dns'] as const
export type SteeringName = (typeof steeringNames)[number]

interface Way {
  /** The container of an area that carries all its requests: without it no region is reached. Null: they go to a region directly. */
  readonly carriedBy: 'glb' | null
  /** Clients ask the regions' DNS servers, and may keep an answer for the topology's `dns-ttl`. */
  readonly asksDns: boolean
}

export const steerings: Readonly<Record<SteeringName, Way>> = {
  glb: { carriedBy: 'glb', asksDns: false },
  dns: { carriedBy: null, asksDns: true },
}
