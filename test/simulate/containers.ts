/** The containers of a simulated site. */
export const containers = ['etcd', 'controller', 'postgres', 'bridge', 'gate'] as const
export type Container = (typeof containers)[number]
