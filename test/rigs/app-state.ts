// Reads the inventory of a real app's drill, and varies its recovery.
import type { TestContext } from 'node:test'
import type { RealApp } from './real-app.ts'

export const locationsOf = (app: RealApp, state: string): string[] =>
  app.latestJournal().state!.rows.flatMap((row) => (row.state === state ? row.location : []))

export const evidenceOf = (app: RealApp, location: string): string =>
  app.latestJournal().state!.rows.find((row) => row.location === location)!.evidence

export type Position = 'before the app starts' | 'last'

export function addScript(plan: string, command: string | readonly string[], position: Position): string {
  const step = `  - ${JSON.stringify({ exec: { in: 'db-b', command } })}\n`
  const index = position === 'last' ? plan.length : plan.lastIndexOf('  - start:')
  return plan.slice(0, index) + step + plan.slice(index)
}

/** Neither firedrill's own dump nor a last script that changes nothing may raise an alarm. */
export async function assertNoAlarm(
  context: TestContext,
  app: RealApp,
  harmless: string | readonly string[],
): Promise<void> {
  await context.test('the pattern backup passes', async () => {
    await app.firedrill(0, 'run', 'region-loss', '--case', 'at-rest', '--set', 'topology.second-region.pattern=backup')
  })
  await context.test('a plan that ends in a harmless script passes', async () => {
    await app.firedrill(0, 'plan')
    app.write('recovery-plan.yaml', addScript(app.read('recovery-plan.yaml'), harmless, 'last'))
    await app.firedrill(0, 'run', 'region-loss', '--case', 'at-rest')
  })
}
