/** The shipped stacks' ports, in addition to those in src/schema/topology/sites.ts. The fence device uses the control port. */
export const servicePorts = {
  postgres: 5432,
  redis: 6379,
  kafka: 9092,
  /** S3 over TLS. */
  objects: 7070,
  etcd: 2379,
  etcdPeer: 2380,
  /** UDP: heartbeats from controllers and agents to controllers. */
  heartbeat: 9001,
  /** On the WAN's address in each site that votes (bearer token `provisioner`). */
  provisioner: 9002,
} as const
