import type { Feature } from '#extensions/feature.ts'
import { regionResults } from './analysis.ts'
import { withSecondRegion } from './generation/definition.ts'
import { secondRegionSettings } from './generation/settings.ts'
import { regionReport } from './report.ts'
import { stackWithRegions } from './stack.ts'

export const feature: Feature = {
  settings: [{ key: 'second-region', schema: secondRegionSettings, apply: withSecondRegion }],
  commands: [
    { name: 'run', group: 'start', load: async () => (await import('./backup/option.ts')).extendRun },
    {
      name: 'plan',
      group: 'start',
      before: 'report',
      examples: ['plan', 'plan --set second-region.pattern=backup'],
      load: async () => (await import('./failover/command.ts')).registerPlan,
    },
    { name: 'region', group: 'inject', load: async () => (await import('./operator/command.ts')).registerRegion },
  ],
  stacks: [stackWithRegions],
  results: regionResults,
  report: regionReport,
}
