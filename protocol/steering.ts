// Traffic steering modes. A new mode also needs an entry in testbed/client/drivers/orders/locate.ts and stacks/reference/observe/steering.ts.
export const steeringNames = ['glb', 'dns'] as const
export type SteeringName = (typeof steeringNames)[number]

interface SteeringMode {
  /** The proxy through which all of an area's requests pass; null if clients connect to regions directly. */
  readonly carriedBy: 'glb' | null
  /** Whether clients query the regions' DNS servers and cache the responses for `dns-ttl`. */
  readonly usesDns: boolean
}

export const steeringModes: Readonly<Record<SteeringName, SteeringMode>> = {
  glb: { carriedBy: 'glb', usesDns: false },
  dns: { carriedBy: null, usesDns: true },
}
