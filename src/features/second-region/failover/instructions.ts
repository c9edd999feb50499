// Turns the steps of a recovery plan into instructions for a person with a shell. Pure.
import { databaseOf } from '#databases/registry.ts'
import { passwordVariable } from '#databases/replication.ts'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import type { Instruction, RegionResults } from '../results.ts'
import type { ExecSpec, HttpSpec } from '#schema/runbook/custom-steps.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { failoverLeaves } from '#schema/runbook/runbook-steps.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { regionA, regionB, twinOf } from '../topology.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { copierOf, homeNameOf, leadsTo, writerOf } from '../generation/generate.ts'
import { regionEvidenceOf } from '../evidence.ts'
import { describeServingCheck, savedDumpOf, savedFilesOf } from './failback-instructions.ts'
import { checkCommand, formatCheck, startWithin, withPrefix } from './shell.ts'

type Input = AnalysisInput<ComposeTopology>
type Details = Omit<Instruction, 'at' | 'title'>

/** Docker's names of these services, as arguments of a command. */
function containersOf({ record }: Input, services: readonly string[]): string {
  return services
    .map((name) => regionEvidenceOf(record.evidence).containerNames?.[name.split('.')[0]!] ?? name)
    .join(' ')
}

function inContainer(input: Input, service: string, command: ExecSpec['command']): string {
  return withPrefix(`docker exec ${containersOf(input, [service])}`, command)
}

/** Whether a step of the team's own restore runs before its container has started. */
function needsCopy({ record: { runbook } }: Input, exec: ExecSpec): boolean {
  const { failover = [], backup } = runbook
  const later = failover.slice(failover.findIndex((step) => step.exec === exec))
  return backup !== undefined && later.some(({ start }) => start?.services.includes(exec.in!))
}

/** Whether no later script of the plan can act on the same container. */
function isLastScript({ record: { runbook } }: Input, exec: ExecSpec): boolean {
  const scripts = failoverLeaves(runbook).flatMap(({ step }) => step.exec ?? [])
  return scripts.findLast((script) => script.in === undefined || script.in === exec.in) === exec
}

/** The check of what the plan must achieve in a store, a copier or a proxy, whichever script the team uses for it. */
function describeEffect(input: Input, exec: ExecSpec): string | undefined {
  const { pattern, replicated, copies } = input.topology.secondRegion!
  const service = exec.in?.split('.')[0]
  if (service === undefined || !isLastScript(input, exec)) return undefined
  // A server accepts writes before a dump is loaded too, so only the script can confirm a restore.
  if (pattern !== 'backup' && replicated.map(twinOf).includes(service))
    return formatCheck(`${service} accepts writes.`, checkCommand(input.record.world, 'promoted', [service]))
  if (copies.some((copy) => twinOf(copierOf(copy.service)) === service))
    return formatCheck(
      `No more files arrive from region ${regionA}.`,
      `${inContainer(input, service, ['firedrill-copy', 'status'])} | grep stopped`,
    )
  const store = replicated.find((name) => writerOf(name) === service)
  if (store === undefined) return undefined
  return formatCheck(
    `The proxy leads to ${twinOf(store)}.`,
    `${inContainer(input, service, [...leadsTo(twinOf(store))])} && echo moved`,
  )
}

function describeExec(input: Input, exec: ExecSpec): Details {
  const { in: service, command, expect } = exec
  const exit = `It exits with ${expect['exit-code']}${expect.output === undefined ? '' : `, and prints "${expect.output}"`}.`
  const check = describeEffect(input, exec) ?? exit
  if (service === undefined)
    return {
      command: [command]
        .flat()
        .map(typeof command === 'string' ? String : shellQuote)
        .join(' '),
      check,
    }
  if (needsCopy(input, exec)) {
    const name = containersOf(input, [service])
    const prefix = `docker run --rm --entrypoint '' --volumes-from ${name} --env-file <(docker inspect -f '{{join .Config.Env "\\n"}}' ${name}) "$(docker inspect -f '{{.Image}}' ${name})"`
    const inProduction =
      'Run it with `docker compose run --rm --no-deps`, because the service must not have started yet.'
    return { command: withPrefix(prefix, command), check, inProduction }
  }
  const details = { command: inContainer(input, service, command), check }
  if (input.topology.instances.some((instance) => instance.service === service && instance.isGenerated))
    return { ...details, inProduction: `${service} exists only in the rehearsal. Use the tool that does its work.` }
  if (!details.command.includes(passwordVariable)) return details
  return {
    ...details,
    inProduction: `Put the administrator's password in \`${passwordVariable}\`. For a managed database, use the provider's command instead.`,
  }
}

function describeRequest({ method, url, headers, json, expect }: Omit<HttpSpec, 'within'>): Details {
  const options = Object.entries(headers).flatMap((header) => ['-H', header.join(': ')])
  if (json !== undefined) options.push('--json', JSON.stringify(json))
  const command = ['curl', '-i', '-X', method, ...options, url].map(shellQuote).join(' ')
  const body = expect.body === undefined ? '' : `, and the response contains "${expect.body}"`
  return { command, check: `The status is ${expect.status ?? '2xx'}${body}.` }
}

function describeWait({ event, http, prometheus }: NonNullable<SingleStep['wait-for']>): Details {
  if (http !== undefined) return describeRequest(http)
  if (prometheus === undefined) return { check: `The system has reached the state "${event}".` }
  const { url, query, metric, above, below } = prometheus
  const bounds = Object.entries({ above, below }).flatMap(([side, value]) =>
    value === undefined ? [] : `${side} ${value}`,
  )
  return { check: `At ${url}, \`${query ?? metric}\` has a value ${bounds.join(' or ')}.` }
}

function describeDrainCheck(input: Input, step: SingleStep): string {
  const { world, runbook } = input.record
  const check = describeServingCheck(world, input.topology, step.drain === regionB ? regionA : regionB)
  const changes = failoverLeaves(runbook).filter(({ step: { start, exec, drain } }) => start ?? exec ?? drain)
  return changes.at(-1)?.step === step ? check : `Run this check after the last step, which the app may need. ${check}`
}

function describeStep(input: Input, step: SingleStep): Details {
  const { exec, http, start, fence, drain, manual, 'wait-for': awaited } = step
  const { world } = input.record
  if (exec !== undefined) return describeExec(input, exec)
  if (http !== undefined) return describeRequest(http)
  if (awaited !== undefined) return describeWait(awaited)
  if (start !== undefined) {
    const jobs = input.topology.instances.filter(({ role }) => role === 'job').map(({ service }) => service)
    const lines = start.services.map(
      (name) => `docker start ${jobs.includes(name) ? '--attach ' : ''}${containersOf(input, [name])}`,
    )
    return {
      command: lines.join('\n'),
      check: formatCheck(
        'Each job has succeeded, each service passes its health check, and the stores and the app answer.',
        checkCommand(
          world,
          'started',
          start.services.map((name) => name.split('.')[0]!),
          startWithin,
        ),
      ),
      inProduction: 'Start or scale up the services with your deployment tool.',
    }
  }
  if (fence !== undefined)
    return {
      command: `firedrill region fence ${fence} --world ${world}`,
      check: formatCheck(
        `No service of region ${fence} runs, and none starts when the outage ends.`,
        checkCommand(world, 'fenced', [fence]),
      ),
      inProduction: "Stop the machines through your provider's console, and disable whatever would restart them.",
    }
  if (drain !== undefined)
    return {
      command: `firedrill fault drain ${drain} --world ${world}`,
      check: describeDrainCheck(input, step),
      inProduction: 'Change your DNS records or load balancer, and allow for the TTL.',
    }
  return { text: step.name === undefined ? undefined : manual }
}

/** The commands that save the data of the fenced region a. A dump is copied only if it is complete. */
function writeSalvage(input: Input): string {
  const { logins, copies } = input.topology.secondRegion!
  const dumps = Object.entries(logins).flatMap(([store, login]) => {
    const file = `/tmp/${savedDumpOf(store)}`
    const script = databaseOf(login.scheme).replication!.salvage({ ...login, host: homeNameOf(store) }, file)
    const container = containersOf(input, [store])
    const commands = [
      `docker start ${container}`,
      checkCommand(input.record.world, 'started', [store], startWithin),
      inContainer(input, store, script),
      `docker cp ${container}:${file} .`,
    ]
    return [commands.join(' &&\n'), `docker stop ${container}`]
  })
  const files = copies.map(({ service, path }, index) => {
    const source = `${containersOf(input, [service])}:${shellQuote(path)}`
    return `docker cp ${source} ${savedFilesOf(service, index)}`
  })
  return [...dumps, ...files].join('\n')
}

export function writeInstructions(input: Input): RegionResults['instructions'] {
  const { runbook } = input.record
  if (runbook.failover === undefined) return undefined
  const steps = failoverLeaves(runbook).map(({ at, step }): Instruction => {
    const details = describeStep(input, step)
    return {
      ...details,
      at,
      title: titleOf(step),
      text: [details.text, step.notes].filter(Boolean).join('\n\n') || undefined,
    }
  })
  const { instances, dependencies = [], apps = [], secondRegion } = input.topology
  const candidates = [...dependencies, ...instances.filter(({ product }) => product !== undefined)]
  const stores = [...new Set(candidates.filter(({ site }) => site === regionA).map(({ service }) => service))]
  const transferred = [...secondRegion!.replicated, ...secondRegion!.copies.map(({ service }) => service)]
  const staleStores = stores.filter((store) => !transferred.includes(store) && !apps.includes(store))
  return { steps, salvage: writeSalvage(input), staleStores }
}
