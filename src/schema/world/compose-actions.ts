// The actions that Compose, but not Docker itself, performs when a container starts or stops: copying in secrets and
// configs, and running lifecycle hooks.

/** A secret or config whose source is not a file. */
export interface GrantedFile {
  readonly path: string
  readonly text: string
  readonly mode: number
  readonly uid?: number | undefined
  readonly gid?: number | undefined
}

export interface Hook {
  readonly argv: readonly string[]
  /** As `NAME=value`. */
  readonly variables: readonly string[]
  readonly user?: string | undefined
  readonly folder?: string | undefined
  readonly isPrivileged: boolean
}

export interface ComposeActions {
  readonly files: readonly GrantedFile[]
  readonly postStart: readonly Hook[]
  readonly preStop: readonly Hook[]
}

/**
 * The file that stores each container's `ComposeActions`, by `targetName`. It contains secrets, so it is in the WAN's
 * volume, which `down` removes.
 */
export const composeActionsFile = '/var/lib/firedrill/wan/compose-actions.json'
