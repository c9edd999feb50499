// All rows, in the order in which they run.
import { attachments, gitea, miniflux, tutorial } from './apps.ts'
import { dependencySeries } from './dependency-rows.ts'
import { regionSeries } from './region-rows.ts'
import type { Timing } from './results.ts'
import { fileSeries, recordSeries } from './setup-rows.ts'
import { type ProjectContext, type ProjectRow, type ProjectSeries, timeCommand, timeDrill } from './steps.ts'

const alone = (example: string, row: ProjectRow): ProjectSeries => ({ example, groups: [[row]] })

function restore({ project }: ProjectContext): Promise<Timing> {
  return timeDrill(project, ['run', 'restore.yaml', '--topology', 'topology.yaml'])
}

async function loseReferenceRegion({ project }: ProjectContext): Promise<Timing> {
  await timeCommand(project, ['up'])
  return await timeDrill(project, ['run', 'region-loss'])
}

export function createCatalog(): readonly ProjectSeries[] {
  const realApps = [gitea, miniflux]
  return [
    alone('.', { name: 'cli/help', measure: ({ project }) => timeCommand(project, ['--help']) }),
    ...[attachments, ...realApps].map(fileSeries),
    recordSeries(tutorial),
    ...regionSeries(attachments),
    dependencySeries(tutorial),
    alone('backups/pg-dump', { name: 'pg-dump/restore', isSingleUse: true, measure: restore }),
    ...realApps.flatMap((app) => [recordSeries(app), ...regionSeries(app), dependencySeries(app)]),
    // Each run has a world of its own, because an idle reference stack would take CPU time from the other checkout.
    alone('.', { name: 'reference/region-loss', isSingleUse: true, measure: loseReferenceRegion }),
  ]
}
