/** The values of `roleLabel`. See docs/reference/failover-roles.md. */
export const failoverRoles = [
  'primary',
  'standby',
  'arbiter',
  'quorum-member',
  'steering',
  'replica',
  'service',
  'job',
  'client',
  'wan',
] as const
export type FailoverRole = (typeof failoverRoles)[number]
