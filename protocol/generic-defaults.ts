// The runbook defaults for a user's own system.
import type { RunbookDefaults } from './runbook.ts'

/** Generous enough for Patroni's default timers, with which a failover takes up to 45 s. Milliseconds. */
export const genericDefaults: RunbookDefaults = {
  objectives: { rto: 120_000 },
  genericObjectives: ['rto'],
  'steady-state-hypothesis': { 'success-rate': 0.99, p99: 2500 },
  within: {
    suspected: 120_000,
    'failover-complete': 120_000,
    'write-acked': 120_000,
    steady: 120_000,
    resynced: 180_000,
    'home-primary': 120_000,
  },
  timeout: 3000,
}
