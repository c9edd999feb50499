// The host numbers of the reference stack (src/schema/world/site-networks.ts).

/** Host numbers inside a region. */
export const regionHosts = {
  app: 1,
  postgres: 2,
  redis: 3,
  kafka: 4,
  etcd: 5,
  controller: 6,
  bridge: 7,
  gate: 9,
  /** In a world with backups or attachments only. */
  objects: 10,
} as const

/** Host numbers inside a witness. */
export const witnessHosts = { etcd: regionHosts.etcd, controller: regionHosts.controller } as const

/** Host numbers inside a client area. */
export const areaHosts = { client: 1 } as const

export type RegionHost = keyof typeof regionHosts

export type AreaHost = keyof typeof areaHosts
