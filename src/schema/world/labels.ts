// The labels of a world's containers, networks and volumes.

export const siteLabel = 'firedrill.site'
export const serviceLabel = 'firedrill.service'
export const roleLabel = 'failover_role'

/**
 * Labels that make host-wide tools, such as Traefik and Watchtower, ignore firedrill's copy of a service. An explicit
 * opt-out is needed because some of these tools act on every container by default, and a container cannot drop the
 * labels of its image. Autoheal requires the capitalized `False`.
 */
export const optOutLabels = {
  'traefik.enable': 'false',
  'ofelia.enabled': 'false',
  'com.centurylinklabs.watchtower.enable': 'false',
  autoheal: 'False',
} as const

/**
 * Whether a label is reserved. Worlds and locks are found by label, so a user's image or service could otherwise hide
 * or disguise its containers. The exceptions describe firedrill's own images, on which a user's image may be based.
 */
export const isReservedLabel = (name: string): boolean => /^firedrill\.(?!(content|stage)$)/.test(name)

/** Containers inherit the labels of their image. Returns null if the image has no reserved label. */
export function findImageLabelProblem(reference: string, config?: { readonly Labels: object | null }): string | null {
  const label = Object.keys(config?.Labels ?? {}).find(isReservedLabel)
  if (label === undefined) return null
  return `the image ${reference} has the reserved label ${JSON.stringify(label.slice(0, 80))}. Build it without "firedrill.*" labels, and not from a "docker commit" of a world's container.`
}
