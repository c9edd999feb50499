// Turns the steps of a recovery plan into instructions for a person with a shell. Pure.
import { databaseOf } from '#databases/registry.ts'
import { passwordVariable } from '#databases/replication.ts'
import type { AnalysisInput } from '#judge/measure/analysis.ts'
import type { Instruction, RegionResults } from '../results.ts'
import type { ExecSpec, HttpSpec } from '#schema/runbook/custom-steps.ts'
import type { SingleStep } from '#schema/runbook/runbook.ts'
import { failoverLeaves } from '#schema/runbook/runbook-steps.ts'
import { titleOf } from '#schema/runbook/titles.ts'
import { regionA } from '../topology.ts'
import { formatList } from '#schema/values.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { ComposeTopology } from '#compose/topology.ts'
import { homeNameOf } from '../generation/generate.ts'
import { regionEvidenceOf } from '../evidence.ts'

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

/** A script gets no standard input in a drill, so it is read completely before it runs. */
function withPrefix(prefix: string, command: ExecSpec['command']): string {
  if (typeof command !== 'string') return `${prefix} ${command.map(shellQuote).join(' ')}`
  const script = command.trimEnd()
  // A line END would end the here-document, and the rest of the script would run on the host.
  const fitsHereDocument = script.includes('\n') && !/^END/m.test(script)
  return fitsHereDocument
    ? `${prefix} sh -c "$(cat <<'END'\n${script}\nEND\n)"`
    : `${prefix} sh -c ${shellQuote(script)}`
}

/** Whether a step of the team's own restore runs before its container has started. */
function needsCopy({ record: { runbook } }: Input, exec: ExecSpec): boolean {
  const { failover = [], backup } = runbook
  const later = failover.slice(failover.findIndex((step) => step.exec === exec))
  return backup !== undefined && later.some(({ start }) => start?.services.includes(exec.in!))
}

function describeExec(input: Input, exec: ExecSpec): Details {
  const { in: service, command, expect } = exec
  const check = `It exits with ${expect['exit-code']}${expect.output === undefined ? '' : `, and prints "${expect.output}"`}.`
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

function describeStep(input: Input, step: SingleStep): Details {
  const { exec, http, start, fence, drain, manual, 'wait-for': awaited } = step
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
      check: `\`docker ps\` keeps listing ${formatList(start.services.filter((name) => !jobs.includes(name)))}, and any health checks pass.`,
      inProduction: 'Start or scale up the services with your deployment tool.',
    }
  }
  if (fence !== undefined) {
    const services = input.topology.instances.filter(({ site }) => site === fence).map(({ service }) => service)
    return {
      command: `docker stop ${containersOf(input, services)}`,
      check: '`docker ps` lists none of these containers.',
      inProduction: "Stop the machines through your provider's console, and disable whatever would restart them.",
    }
  }
  if (drain !== undefined)
    return {
      command: `firedrill fault drain ${drain} --world ${input.record.world}`,
      check: "A write through the app's public address succeeds.",
      inProduction: 'Change your DNS records or load balancer, and allow for the TTL.',
    }
  return { text: step.name === undefined ? undefined : manual }
}

/** The commands that save the data of region a, after its return. */
function writeSalvage(input: Input): string {
  const { instances, secondRegion } = input.topology
  const { logins, copies } = secondRegion!
  const others = instances.filter(({ site, service }) => site === regionA && !(service in logins))
  const dumps = Object.entries(logins).flatMap(([store, login]) => {
    const file = `/tmp/${store}-${regionA}.dump`
    const script = databaseOf(login.scheme).replication!.salvage({ ...login, host: homeNameOf(store) }, file)
    const container = containersOf(input, [store])
    return [
      `docker start ${container} && sleep 10`,
      inContainer(input, store, script),
      `docker cp ${container}:${file} .`,
    ]
  })
  const files = copies.map(({ service, path }, index) => {
    const source = `${containersOf(input, [service])}:${shellQuote(path)}`
    return `docker cp ${source} ${service}-${regionA}-files-${index + 1}`
  })
  const names = others.map(({ service }) => service)
  return [`docker stop ${containersOf(input, names)}`, ...dumps, ...files].join('\n')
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
