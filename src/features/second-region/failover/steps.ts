// Writes the failover of a generated second region as the steps of a runbook, which a team can take over. Pure.
import { stringify } from 'yaml'
import { databaseOf } from '#databases/registry.ts'
import { passwordVariable } from '#databases/replication.ts'
import { regionA, regionB, twinOf } from '../topology.ts'
import { formatList } from '#schema/values.ts'
import { type ComposeTopology, listStandbyApps } from '#compose/topology.ts'
import { scriptWithin, writeDumpSteps } from '../backup/default-steps.ts'
import { copierOf, dumpFile, dumpFolder, pointWriterAt, writerOf } from '../generation/generate.ts'
import { decisionParameter } from '#plan/runbook/recovery-plan.ts'

const heading = `# The steps that move the app to region ${regionB}. Reorder, remove or replace them, and rehearse the
# result with "firedrill run region-loss" or "firedrill gameday --second-region".
# A step can be your own script (exec) or a person's task (manual). See docs/how-to/recovery-plan.md.
title: Recovery plan
parameters:
  decision: { default: ${decisionParameter.default}, description: ${decisionParameter.description} }
`

const backupHeading = `# One backup in region ${regionA}, which a drill repeats in each interval. Replace these steps with yours,
# and those under "failover" with your restore. See docs/how-to/your-backups.md.
`

const failoverHeading = `failover:
  # Wait for your own alert here, so that the drill measures the detection:
  # - wait-for:
  #     prometheus:
  #       url: http://prometheus:9090
  #       query: ALERTS{alertname="AppDown", alertstate="firing"}
  #       above: 0

`

function formatStep(comment: string, step: object): string {
  const lines = [`# ${comment}`, ...stringify([step], { lineWidth: 0, blockQuote: 'literal' }).trimEnd().split('\n')]
  return lines.map((line) => `  ${line}\n`).join('')
}

function storeSteps({ secondRegion }: ComposeTopology, store: string): readonly string[] {
  const { pattern, logins } = secondRegion!
  const twin = twinOf(store)
  const login = { ...logins[store]!, host: twin }
  const replication = databaseOf(login.scheme).replication!
  const hint = login.hasPassword ? ` ${passwordVariable} is set in the container.` : ''
  const { script, output } =
    pattern === 'backup' ? replication.dumps!.restoration(login, dumpFile) : replication.promotion(login)
  const exec = { in: twin, command: script, within: scriptWithin, expect: { output } }
  if (pattern === 'backup')
    return [
      formatStep('The server starts without data.', { start: { services: [twin] } }),
      formatStep(`The writes since that dump are lost.${hint}`, { name: `Load the latest dump into ${twin}`, exec }),
    ]
  const promotion = formatStep(`Writes that it has not received are lost.${hint}`, { name: `Promote ${twin}`, exec })
  if (pattern !== 'one-writer') return [promotion]
  const name = `Point the name ${store} at ${twin}`
  const proxy = { in: writerOf(store), command: pointWriterAt(twin) }
  return [promotion, formatStep(`The app in region ${regionB} writes through this proxy.`, { name, exec: proxy })]
}

/** The jobs and services that the pattern leaves stopped. The stores come first, for a person who starts them by hand. */
function startSteps(topology: ComposeTopology): readonly string[] {
  const { instances, apps = [], secondRegion } = topology
  if (secondRegion!.pattern === 'active-passive' || secondRegion!.pattern === 'one-writer') return []
  const jobs = instances.filter(({ role, runsWith }) => role === 'job' && runsWith === regionB)
  const services = [...jobs, ...listStandbyApps(topology)]
    .map(({ service }) => service)
    .toSorted((left, right) => Number(apps.includes(left)) - Number(apps.includes(right)))
  const start = { services, within: `${topology.defaults.within.steady / 1000}s` }
  return [formatStep('A service that is missing here stays stopped.', { start })]
}

function writeBackup({ secondRegion }: ComposeTopology): string {
  if (secondRegion!.pattern !== 'backup') return ''
  const steps = writeDumpSteps(secondRegion!).map((step) => formatStep(`${dumpFolder} survives the loss.`, step))
  const example = '# backup:\n#   - exec: { in: SERVICE, command: YOUR BACKUP }\n'
  return `${backupHeading}${steps.length === 0 ? example : `backup:\n${steps.join('\n')}`}\n`
}

export function writeRecoveryPlan(topology: ComposeTopology): string {
  const { replicated, copies } = topology.secondRegion!
  const copySteps = [...Map.groupBy(copies, ({ service }) => service)].map(([service, own]) =>
    formatStep(`Otherwise, region ${regionA} would overwrite newer files when it returns.`, {
      name: `Stop copying ${formatList(own.map(({ path }) => `${service}:${path}`))}`,
      exec: { in: twinOf(copierOf(service)), command: 'firedrill-copy unfollow' },
    }),
  )
  const steps = [
    formatStep('People need time for this. State yours under "parameters".', {
      name: 'Decide to fail over',
      // oxlint-disable-next-line no-template-curly-in-string -- a parameter of the runbook
      hold: '${decision}',
    }),
    formatStep('A region that does not answer may only be cut off, and still accept writes.', {
      name: `Fence region ${regionA}`,
      fence: regionA,
    }),
    ...copySteps,
    ...replicated.flatMap((store) => storeSteps(topology, store)),
    ...startSteps(topology),
    formatStep('In production, this is a change to your DNS or load balancer.', {
      name: `Send all users to region ${regionB}`,
      drain: regionA,
    }),
  ]
  return heading + writeBackup(topology) + failoverHeading + steps.join('\n')
}
