// The rows that share a world with one region: `database-failover`, `map`, a game day and `watch`.
import type { App } from './apps.ts'
import type { Timing } from './results.ts'
import type { ProjectContext, ProjectRow, ProjectSeries } from './steps.ts'
import { timeCommand, timeDrill, useExample, withJournal } from './steps.ts'

const watchSeconds = 5
/** A watch that has observed no failover is `unknown`. */
const quietWatchExitCode = 2

export function dependencySeries(app: App): ProjectSeries {
  /** Leaves a world with its snapshot and a known rate, so that the first run of a row is like the later ones. */
  async function warmUp({ project }: ProjectContext): Promise<void> {
    useExample(project, app)
    await project.start('run', 'database-failover', '--case', 'db-reset').exitsWith(0, app.exitCodes.databaseFailover)
  }

  async function failOver({ project, once }: ProjectContext): Promise<Timing> {
    await once(warmUp)
    const seconds = await project.start('run', 'database-failover').exitsWith(app.exitCodes.databaseFailover)
    return withJournal(project, seconds, project.checkout.downtimes)
  }

  async function map({ project, once }: ProjectContext): Promise<Timing> {
    await once(warmUp)
    return await timeDrill(project, ['map'])
  }

  async function playGameDay({ project, once }: ProjectContext): Promise<Record<'start' | 'finish', Timing>> {
    await once(warmUp)
    await using gameDay = project.start('gameday')
    const { seconds } = await gameDay.prints(/the game day is running/)
    await timeCommand(project, ['gameday', 'wait', 'steady'])
    // Without a fault, there would be nothing to heal, and no verdict.
    await timeCommand(project, ['fault', 'inject', 'link-degrade', `${app.service} <-> db`, '--set', 'delay=1ms'])
    const finish = await timeCommand(project, ['gameday', 'finish'])
    await gameDay.exitsWith(0)
    return { start: { seconds }, finish: { ...withJournal(project, finish.seconds), neededSeconds: 0 } }
  }

  async function startWorld({ project }: ProjectContext): Promise<void> {
    useExample(project, app)
    await timeCommand(project, ['up'])
  }

  async function watch({ project, once }: ProjectContext): Promise<Timing> {
    await once(startWorld)
    await using forwarder = project.start('connect', 'db:5432')
    const { match } = await forwarder.prints(/forwarding (\S+) /)
    const url = `postgres://${app.database.account}@${match[1]}/${app.database.name}`
    const { seconds } = await timeCommand(
      project,
      ['watch', url, '--yes', '--for', `${watchSeconds}s`],
      quietWatchExitCode,
    )
    return { seconds, neededSeconds: watchSeconds }
  }

  const row = (name: string, measure: ProjectRow['measure']): ProjectRow => ({ name: `${app.name}/${name}`, measure })
  const gameDayRows = (['start', 'finish'] as const).map((part) =>
    row(`gameday-${part}`, async ({ oncePerRound }) => (await oncePerRound(playGameDay))[part]),
  )
  // `watch` is last, because drills no longer reset a world after `up` or `connect`.
  const groups = [[row('database-failover', failOver), row('map', map), ...gameDayRows], [row('watch', watch)]]
  return { example: app.example, groups }
}
