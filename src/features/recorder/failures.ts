// Explains why a recording gave no workload, and what the user can do about it.
import { responseOf, type TrialReply } from '#schema/load/trial.ts'
import { EditNeeded } from '#util/errors.ts'
import { formatResponse } from '#compose/start/setup/symptoms.ts'
import { shapeOf } from '#compose/search/links.ts'
import { formatTrial } from '#compose/start/trial.ts'
import { nameOfChange } from './changes.ts'
import type { Choices, Draft } from './draft.ts'
import { describeExchange, type Exchange, type Recording, redirectOf, sends, withoutTokens } from './exchange.ts'
import type { FailedStep } from './replay-setup.ts'
import { findLogin, findWrites } from './roles.ts'

export interface Failure {
  readonly choices: Choices
  readonly draft: Draft
  readonly reply: TrialReply
}

/** The query of an authorization request in OAuth 2.0, OpenID Connect or SAML. */
export const singleSignOn = /[?&](client_id|SAMLRequest)=/
export const singleSignOnMessage =
  'The app uses single sign-on, which is not supported. Enable its own login with a password, or create an API token in "setup".'
export const webSocketMessage =
  'The app opens a WebSocket, which is not supported. Save something that it sends by a form or an API request.'

const loginRemedy =
  'If that request creates the account, record again, and log out and in after you have created it. If the account comes from elsewhere, create it with a command in "setup".'

function unsupportedFeaturesOf({ exchanges, hasWebSocket }: Recording): readonly string[] {
  const messages = hasWebSocket ? [webSocketMessage] : []
  if (exchanges.some(({ response }) => singleSignOn.test(response.headers.location ?? '')))
    messages.push(singleSignOnMessage)
  return messages
}

/** Explains why no request can have stored the marker; undefined if one may have. */
export function explainMissingMarker(recording: Recording): string | undefined {
  const { exchanges, marker } = recording
  if (findWrites(recording).length > 0) return undefined
  const rejected = exchanges.findLast((exchange) => sends(exchange, marker))
  if (rejected !== undefined)
    return `${describeExchange(rejected)} sent the marker ${marker}, but got status ${rejected.response.status}. Save an item that the app accepts.`
  const upload = exchanges.find(
    ({ headers, body, fields }) => headers['content-type']?.includes('multipart') && body.length === 0 && !fields,
  )
  if (upload !== undefined)
    return `The browser left the upload of ${describeExchange(upload)} out of the HAR file. Record it without --har.`
  const binary = exchanges.find(({ body }) => body.includes(marker))
  if (binary !== undefined)
    return `${describeExchange(binary)} has the marker only in binary data, which is not supported. Put it in a text field or a file's name.`
  const problem = exchanges.length === 0 ? 'No request reached the app.' : `No request contains the marker ${marker}.`
  const remedy = `Create an item, such as a post or a comment, with ${marker} as its title or text, and save it.`
  return [`${problem} ${remedy}`, ...unsupportedFeaturesOf(recording)].join('\n')
}

/** @throws EditNeeded */
export function requireMarker(recording: Recording): void {
  const problem = explainMissingMarker(recording)
  if (problem !== undefined) throw new EditNeeded(`the recording has no write.\n${problem}`)
}

function remedyFor(recording: Recording, { choices: { write }, draft, reply }: Failure): string {
  const { kind, cause } = reply.problem!
  if (reply.problem!.request?.status === 429) return "Turn off the app's rate limit, and record again."
  if (kind === 'table') return 'Accept that table in the topology, and record again.'
  if (kind === 'overwritten')
    return 'The request changes one existing item, so a lost write would go unnoticed. Record again, and create a new item.'
  if (kind === 'not-unique')
    return 'The first write worked, but the second did not. Record again, and put the marker in every field that must be unique.'
  if (kind === 'not-found')
    return 'Record again. Put the marker in a text that the app stores in full, and open the item after you have saved it.'
  if (cause === 'credentials' && findLogin(recording, write) === undefined)
    return 'The recording has no login. Record again in a private window, so that you must log in.'
  const hasCredentials = recording.exchanges.some(({ headers }) => headers['cookie'] ?? headers['authorization'])
  if (cause === 'credentials' && kind !== 'login' && !hasCredentials)
    return 'The recording has neither a cookie nor an Authorization header. In Chrome, export the HAR file with sensitive data.'
  if (kind === 'login') return loginRemedy
  const missing =
    draft.unexplained.length === 0 ? '' : ` No recorded response had the value of ${draft.unexplained.join(', ')}.`
  return `The other changes of your visit were repeated before it.${missing} If the write needs something that the app's pages cannot create, add a command to "setup", and record again.`
}

function describeProblem({ problem }: TrialReply): string {
  const response = responseOf(problem!.request)
  return response === undefined ? `Problem: ${problem!.message}` : formatResponse(response)
}

function describeRecorded(exchange: Exchange): string {
  const target = redirectOf(exchange)?.split('?')[0]
  const redirect = target === undefined ? '' : `, and a redirect to ${withoutTokens(target)}`
  return `In your visit, ${describeExchange(exchange)} got status ${exchange.response.status}${redirect}.`
}

export function describeFailedStep({ exchange, problem }: FailedStep): string {
  const reason = problem
    ? `it failed in the replay (${problem.problem})`
    : 'it needs a value from a request that failed'
  return `${nameOfChange(exchange)} was left out of "setup", because ${reason}.`
}

/** The latest request up to the write that is like the one which has failed in the trial. */
function findRecorded({ exchanges }: Recording, { choices, reply }: Failure): Exchange | undefined {
  const { method, url = '', status = null } = reply.problem!.request ?? {}
  const shape = shapeOf(URL.parse(url)?.pathname ?? url.split('?')[0]!)
  if (status === null) return undefined
  return exchanges
    .slice(0, exchanges.indexOf(choices.write) + 1)
    .findLast((exchange) => exchange.method === method && shapeOf(exchange.path.split('?')[0]!) === shape)
}

/** An earlier difference may be the cause of all later ones. */
function describeFirstDifference({ exchange, problem }: FailedStep): readonly string[] {
  return [
    `The first response that differed from your visit was an earlier one. ${describeRecorded(exchange)} In the replay:`,
    problem?.response === undefined ? `Problem: ${problem?.problem}` : formatResponse(problem.response),
    'If that request needs something that a new world lacks, add a command to "setup".',
  ]
}

/**
 * @param failure the failure of the most likely write; undefined if none could be tried
 * @param failedSteps the requests that have failed in the setup
 */
export function explainFailure(
  recording: Recording,
  failure: Failure | undefined,
  failedSteps: readonly FailedStep[],
): string {
  if (failure === undefined)
    return 'the recording has no request that reads the saved item, and no database under "dependencies" can be searched for it. Record again, and open the item after you have saved it.'
  const subject =
    failure.reply.problem!.kind === 'login' ? 'login' : `write, ${describeExchange(failure.choices.write)},`
  const unsupported = unsupportedFeaturesOf(recording)
  const recorded = findRecorded(recording, failure)
  const { exchanges } = recording
  const earlier = failedSteps.find(
    ({ exchange }) => exchanges.indexOf(exchange) < exchanges.indexOf(recorded ?? failure.choices.write),
  )
  const isOfRequest = ['login', 'write', 'request'].includes(failure.reply.problem!.kind)
  const advice = earlier && isOfRequest ? describeFirstDifference(earlier) : [remedyFor(recording, failure)]
  return [
    `the recorded ${subject} does not work in a new world.`,
    ...formatTrial(failure.reply),
    describeProblem(failure.reply),
    ...(recorded === undefined ? [] : [describeRecorded(recorded)]),
    ...(unsupported.includes(singleSignOnMessage) ? [] : advice),
    ...unsupported,
  ].join('\n')
}
