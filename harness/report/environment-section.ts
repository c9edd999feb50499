// Report sections on a drill's environment, the machine load, and how to reproduce the drill.
import type { Journal } from '#protocol/journal.ts'
import { formatBytes, formatMs } from '#protocol/values.ts'
import type { HostClock } from '#protocol/hosts.ts'
import { escapeMarkup } from './escape.ts'
import { definitionList } from './markup.ts'
import { formatErrorBound, formatPercent } from './format.ts'

function lateText(ms: number | null): string {
  return ms === null ? 'unknown' : formatMs(ms)
}

function loadText({ machineLoad }: Journal): string {
  if (machineLoad === null) return 'unknown: the drill ended before the first sample'
  const { cpuUtilization, cpuWait, medianEventLoopLagMs, maxEventLoopLagMs, samples, hosts = {} } = machineLoad
  const remote = Object.entries(hosts).map(([host, busy]) => `; CPUs of ${host} ${formatPercent(busy)} busy`)
  const wait = cpuWait === null ? 'no data' : `${formatPercent(cpuWait.ratio)} of the time (${cpuWait.host})`
  return `CPUs ${formatPercent(cpuUtilization)} busy on average over ${samples} samples${remote.join('')}; highest CPU wait: ${wait}; harness event loop lag: ${lateText(medianEventLoopLagMs)} (median) to ${lateText(maxEventLoopLagMs)}`
}

/** Lists each image once, with shortened digests. */
function imagesText(images: Readonly<Record<string, string>>): string {
  const short = Object.values(images).map((each) => each.replace(/^(sha256:[0-9a-f]{12}).*/, '$1'))
  return [...new Set(short)].toSorted().join(', ')
}

function hostText({ sites, roundTripMs, offsetNs, errorMs }: HostClock, { collection }: Journal): string {
  if (roundTripMs === null || errorMs === null) return `runs ${sites.join(', ')}; it did not answer the WAN`
  const clients = sites.filter((site) => site in collection).join(', ')
  const incurred = clients && `, which the in-region clients of ${clients} also incur`
  return `runs ${sites.join(', ')}; round trip to the hub ${roundTripMs.toFixed(1)} ms${incurred}; monotonic clock offset ${(Number(offsetNs) / 1e9).toFixed(4)} s ${formatErrorBound(errorMs)}`
}

export function renderEnvironment(journal: Journal): string {
  const { environment } = journal
  if (environment === null) return '<p>No environment information was recorded.</p>'
  const { firedrill, machine, docker, node, images } = environment
  return definitionList([
    [
      'firedrill',
      `${firedrill.version}${firedrill.commit === null ? '' : `, commit ${firedrill.commit}`}, Node ${node}`,
    ],
    [
      'Machine',
      `${machine.cpus} × ${machine.cpuModel}, ${formatBytes(machine.memoryBytes)} of memory, ${machine.kernel}, ${machine.arch}`,
    ],
    [
      'Containers',
      docker === null
        ? 'Docker information is unavailable'
        : `Docker ${docker.version}, ${docker.compose === null ? 'compose unknown' : `compose ${docker.compose}`}; ${docker.cpus} CPUs, ${formatBytes(docker.memoryBytes)}, kernel ${docker.kernel}, ${docker.system}`,
    ],
    ['Machine load', loadText(journal)],
    ...(environment.hosts ?? []).map((each) => [`Host ${each.name}`, hostText(each, journal)] as const),
    ['Images', imagesText(images)],
  ])
}

export function renderReproduction(journal: Journal): string {
  const { command } = journal
  const run =
    command === null
      ? '<p>No command line was recorded for this drill.</p>'
      : `<pre><code>${escapeMarkup(command)}</code></pre>`
  return `${run}<p class="soft">The same seed generates the same arrival times, keys, reads and writes. To recompute the results from the raw files: <code>./firedrill report --recompute ${escapeMarkup(journal.drill)}</code></p>`
}
