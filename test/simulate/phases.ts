// Phases of the control plane as a whole. Faults can wait for a phase, and coverage is counted per phase.

/** In order of precedence, if several apply. */
export const phases = [
  'claiming',
  'preparing',
  'draining',
  'aborting',
  'fencing',
  'promoting',
  'holding',
  'suspecting',
  'rebuilding',
  'steady',
  'leaderless',
] as const
export type WorldPhase = (typeof phases)[number]
