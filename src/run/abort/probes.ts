// Evaluates the HTTP and Prometheus probes of `abort-when` and `wait-for`.
import { z } from 'zod'
import type { AwaitedProbe, ProbeSpec } from '#schema/runbook/custom-steps.ts'
import type { Failure } from '#schema/record/evidence.ts'
import type { WorldClock } from '#observe/world-clock.ts'
import { parseJson } from '#util/parse-json.ts'
import { checkResponse, prepareRequest, type TargetScope } from '../steps/custom-steps.ts'

const timeoutMs = 3000

const point = z.tuple([z.number(), z.string()]).transform(([, value]) => [value])
const vector = z.array(z.object({ value: point })).transform((series) => series.flatMap(({ value }) => value))
/** A scalar or an instant vector (https://prometheus.io/docs/prometheus/latest/querying/api/). */
const queryReply = z.object({ data: z.object({ result: z.union([point, vector]) }) })
const errorReply = z.object({ error: z.string() })
const runtimeReply = z.object({ data: z.object({ startTime: z.coerce.date() }) })

/** Returns null if the probe passes. @throws Error if it cannot be evaluated */
export async function evaluateProbe(
  scope: TargetScope,
  { http, prometheus }: ProbeSpec,
  clock: Pick<WorldClock, 'failureOf'>,
): Promise<Failure | null> {
  const toFailure = (reason: string | null): Failure | null =>
    reason === null ? null : { reason, isSystemAtFault: true }
  if (http === undefined) {
    const values = await readValues(scope, prometheus!)
    const outside = findOutside(values, prometheus!)
    if (outside !== undefined) return toFailure(`the value was ${outside}`)
    if (values.length === 0 || values.some(Number.isNaN)) throw new Error('it has no numeric value')
    return null
  }
  const { send } = await prepareRequest(scope, http, timeoutMs)
  return send().then(
    (response) => toFailure(checkResponse(response, http.expect)),
    (error: unknown) => clock.failureOf(error),
  )
}

/** Returns why the condition of a `wait-for` is not met, or null. @throws Error if its server does not answer */
export async function checkAwaitedProbe(
  scope: TargetScope,
  { http, prometheus }: AwaitedProbe,
): Promise<string | null> {
  if (http !== undefined) return checkResponse(await (await prepareRequest(scope, http, timeoutMs)).send(), http.expect)
  // The series of an alert exists only while that is pending or firing.
  const values = await readValues(scope, prometheus!)
  return findOutside(values, prometheus!) === undefined ? 'no value has crossed the threshold' : null
}

/**
 * Whether an alert is firing or about to. One that is pending would fire after the fault without having detected it.
 * @throws Error if its server does not answer
 */
export async function isAlertActive(scope: TargetScope, { http, prometheus }: AwaitedProbe): Promise<boolean> {
  const query = prometheus?.query?.replaceAll(/\balertstate\s*=\s*(["'`])firing\1/g, 'alertstate=~"pending|firing"')
  return (await checkAwaitedProbe(scope, { http, prometheus: prometheus && { ...prometheus, query } })) === null
}

type PrometheusProbe = NonNullable<ProbeSpec['prometheus']>

function findOutside(values: readonly number[], { above = Infinity, below = -Infinity }: PrometheusProbe) {
  return values.find((value) => value > above || value < below)
}

async function sendGet(scope: TargetScope, url: URL) {
  const { send } = await prepareRequest(scope, { url: url.href, method: 'GET', headers: {} }, timeoutMs)
  return send()
}

/**
 * A server that stops does not mark its active alerts as stale, so a query finds them for five more minutes
 * ("Staleness" in the manual). Each reset of a world restarts the server.
 */
async function omitEarlierAlerts(scope: TargetScope, queryUrl: URL, query: string): Promise<string> {
  if (!/^ALERTS(\{[^}]*\})?$/.test(query.trim())) return query
  const { status, body } = await sendGet(scope, new URL(`status/runtimeinfo${queryUrl.search}`, queryUrl))
  if (status === 503) throw new Error('the server is not ready')
  // Other servers with the query API may lack this endpoint.
  const startTime = runtimeReply.safeParse(parseJson(body)).data?.data.startTime
  return startTime === undefined ? query : `${query} and timestamp(${query}) > ${startTime.getTime() / 1000}`
}

async function readValues(scope: TargetScope, probe: PrometheusProbe): Promise<readonly number[]> {
  const { query, metric } = probe
  const url = new URL(probe.url)
  if (query !== undefined) {
    url.pathname = url.pathname.replace(/(\/api\/v1\/query)?\/?$/, '/api/v1/query')
    url.searchParams.set('query', await omitEarlierAlerts(scope, url, query))
  }
  const { status, body } = await sendGet(scope, url)
  if (status !== 200) {
    const reason = errorReply.safeParse(parseJson(body)).data?.error ?? `the status was ${status}`
    throw new Error(`${reason}; check the URL and the query`)
  }
  const texts =
    query === undefined
      ? [...body.matchAll(/^([\w:]+)(?:\{.*\})?[ \t]+(\S+)/gm)].flatMap(([, name, value = '']) =>
          name === metric ? [value] : [],
        )
      : queryReply.safeParse(parseJson(body)).data?.data.result
  if (texts === undefined)
    throw new Error('the reply is not a scalar or an instant vector; check the URL and the query')
  return texts.map((text) => Number(text.replace('Inf', 'Infinity')))
}
