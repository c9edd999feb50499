// Gives a topology without a workload a few GET requests that differ in their dependencies, and reach each store.
import type { ReadyOptions } from '#world/deployment.ts'
import type { Use } from '#schema/load/uses.ts'
import { EditNeeded } from '#util/errors.ts'
import { redactMarked } from '#util/issued-secrets.ts'
import { errorText } from '#util/page-text.ts'
import { wrapLine } from '#util/text-table.ts'
import { pause, throwIfInterrupted, waitUntil } from '#util/wait.ts'
import { databasesAmong } from '../load/dependency-roles.ts'
import type { Definition } from '../load/definition.ts'
import type { ComposeWorld } from '../health.ts'
import { reservedRequestNames } from '../load/http-workload.ts'
import { findSetupHint, formatResponse } from '../start/setup/symptoms.ts'
import { displayPath } from '../load/source-file.ts'
import { findSignsOfStart, findUnservingApps, patienceMs, retryAfterStart, visit } from '../start/start-evidence.ts'
import { refuseExited } from '../start/startup.ts'
import { type Entrance, type Page, type PageRequest, pagesOfPort, type Visitor } from './port-pages.ts'
import { addToTopology, checkComment, foundComment, toFlow } from './edit-topology.ts'
import { findServers, type Server } from './entrances.ts'
import { counterReaderOf, nodeOf } from './counters.ts'
import { calleesOf, TrafficMeter } from './request-traffic.ts'

/**
 * The limits of the search. Once a request reaches a database, the search continues for at most `otherStoresMs` to
 * reach the other dependencies. Once all are reached, it spends at most `varietyMs` on other combinations of them.
 */
const limits = { totalMs: 90_000, otherStoresMs: 30_000, varietyMs: 5000, pages: 150 }
/**
 * Beyond this many requests, a further one must reach a new service, because each one lowers the rate of the others.
 */
const enoughRequests = 4
/** The repetitions in each round. The long round also reveals a rate limit. */
const rounds = [3, 120, 3] as const
const startPollMs = 250
const healthPath = /health|ready|live|status|ping/i

interface Finding {
  readonly page: Page
  readonly callees: readonly string[]
}

/**
 * Whether to use a page only if no other fits. A health check may have a connection of its own, or answer 200 without
 * the database.
 */
function isLastResort({ url, response }: Page, { healthPaths }: Entrance): boolean {
  const { pathname } = new URL(url)
  if (response?.hasRateLimit) return true
  return pathname !== '/' && (healthPaths.includes(pathname) || healthPath.test(pathname))
}

export function visitorOf(world: ComposeWorld, { signal }: ReadyOptions): Visitor {
  return {
    visit(request) {
      throwIfInterrupted(signal)
      return visit(world, request)
    },
    isSecret: (text) => redactMarked(world.redact(text), new Set()) !== text,
  }
}

class RequestSearch {
  readonly #world: ComposeWorld
  readonly #definition: Definition
  readonly #options: ReadyOptions
  readonly #stores: readonly string[]
  /** The services of which a workload must reach one: the app's databases, or else all its dependencies. */
  readonly #wanted: readonly string[]
  readonly #findings: Finding[] = []
  /** The reason why each page was not chosen. */
  readonly #tried = new Map<Page, string>()
  #deadlineMs = Infinity

  constructor(world: ComposeWorld, definition: Definition, options: ReadyOptions) {
    this.#world = world
    this.#definition = definition
    this.#options = options
    const { topology } = world
    this.#stores = (topology.dependencies ?? []).map((store) => nodeOf(topology, store))
    const databases = databasesAmong(topology.dependencies ?? []).map((store) => nodeOf(topology, store))
    this.#wanted = databases.length > 0 ? databases : this.#stores
  }

  get unreached(): readonly string[] {
    return this.#stores.filter((store) => !this.#reaches(store))
  }

  #reaches(service: string): boolean {
    return this.#findings.some(({ callees }) => callees.includes(service))
  }

  /** In a stack without dependencies, any request is enough. */
  get #isSufficient(): boolean {
    return this.#wanted.length === 0 ? this.#findings.length > 0 : this.#wanted.some((store) => this.#reaches(store))
  }

  get #isOver(): boolean {
    return performance.now() > this.#deadlineMs || this.#tried.size >= limits.pages
  }

  /** Whether a request with these dependencies would show something that the others do not. */
  #addsVariety(callees: readonly string[]): boolean {
    if (callees.some((callee) => !this.#reaches(callee))) return true
    return (
      this.#findings.length < enoughRequests && this.#findings.every((found) => found.callees.join() !== callees.join())
    )
  }

  #isPromising(uses: readonly Use[]): boolean {
    return (
      this.#addsVariety(calleesOf(uses)) ||
      uses.some(({ callee, isBackground }) => !isBackground && !this.#reaches(callee))
    )
  }

  /** @throws EditNeeded if no request reaches a dependency that it must */
  async run(): Promise<readonly Finding[]> {
    const servers = await findServers(this.#world, this.#definition)
    const meter = new TrafficMeter(await counterReaderOf(this.#world), (ms) => pause(ms, this.#options.signal))
    this.#deadlineMs = performance.now() + limits.totalMs
    for (const server of servers)
      for (const entrance of server.entrances) {
        // Users do not directly call a service that is behind another one, or a service's further ports.
        const isInternal = this.#reaches(server.instance.source) || entrance !== server.entrances[0]
        const isComplete = this.#isSufficient && this.unreached.length === 0
        if (!this.#isOver && !(isComplete && isInternal)) await this.#searchPort(meter, server, entrance)
      }
    if (this.#isSufficient) return this.#findings
    const failed = this.#tried.keys().find(({ response }) => response !== undefined && response.status >= 500)
    if (failed !== undefined) await this.#requireSetUp(failed)
    throw this.#askForUrl(failed)
  }

  async #searchPort(meter: TrafficMeter, server: Server, entrance: Entrance): Promise<void> {
    const visitor = visitorOf(this.#world, this.#options)
    const postponed: Page[] = []
    for await (const page of pagesOfPort(entrance, visitor)) {
      this.#options.note?.(`searching for requests: ${page.url}`)
      this.#tried.set(page, page.response ? `status ${page.response.status}` : 'no HTTP response')
      if (page.isHome || page.response?.status === 500) await this.#requireSetUp(page)
      if (page.problem === null && isLastResort(page, entrance)) postponed.push(page)
      else if (page.problem === null) await this.#measure(meter, server, page)
      if (this.#isOver) break
    }
    for (const [index, page] of postponed.entries()) {
      // If no page was suitable, measure the first postponed one, usually a health check, even after the deadline.
      const isDue = index === 0 && !this.#isSufficient
      const isUseful = !page.response?.hasRateLimit || this.unreached.length > 0
      if (isDue || (isUseful && !this.#isOver)) await this.#measure(meter, server, page)
    }
  }

  async #measure(meter: TrafficMeter, { instance }: Server, page: Page): Promise<void> {
    this.#tried.set(page, `does not query ${this.#wanted.join(' or ')} every time`)
    const send = async (count: number): Promise<number> => {
      throwIfInterrupted(this.#options.signal)
      const { succeeded, problem, response } = await visit(this.#world, page, count)
      if (problem === null) return succeeded
      this.#tried.set(page, `${response ? `status ${response.status}` : problem} when repeated`)
      return 0
    }
    const entries = [nodeOf(this.#world.topology, instance)]
    const uses = await meter.measure({ entries, send, rounds, isPromising: (early) => this.#isPromising(early) })
    if (uses === null || !this.#addsVariety(calleesOf(uses))) return
    // A page whose cache expires would behave differently from run to run.
    const isErratic = uses.some(({ isUncertain, isBackground }) => isUncertain && !isBackground)
    if (isErratic && calleesOf(uses).every((callee) => this.#reaches(callee))) return
    this.#findings.push({ page, callees: calleesOf(uses) })
    if (!this.#isSufficient) return
    const hasAllStores = this.#stores.length > 0 && this.unreached.length === 0
    this.#deadlineMs = Math.min(
      this.#deadlineMs,
      performance.now() + (hasAllStores ? limits.varietyMs : limits.otherStoresMs),
    )
  }

  #redact(text: string): string {
    return redactMarked(this.#world.redact(text), new Set())
  }

  #describe({ response }: Page): string {
    return this.#redact(formatResponse({ ...response!, body: errorText(response!.body, (text) => this.#redact(text)) }))
  }

  #failure(message: string, details: readonly string[]): EditNeeded {
    return new EditNeeded([`${displayPath(this.#definition.file.path)}: ${message}`, ...details].join('\n'))
  }

  /**
   * Fails if the app is not set up. An installer or a health check may query the database, but its drill would reveal
   * nothing about the app.
   */
  async #requireSetUp(page: Page): Promise<void> {
    if (page.response === undefined || this.#isSufficient) return
    const hint = await findSetupHint(this.#world, page.response)
    if (hint !== undefined) throw this.#failure('the app cannot be drilled yet.', [this.#describe(page), hint])
  }

  #askForUrl(failed: Page | undefined): EditNeeded {
    const pages = [...this.#tried.keys()]
    const groups = Map.groupBy(pages, (page) => `${new URL(page.url).origin}, ${this.#tried.get(page)}`)
    const tried = [...groups].flatMap(([heading, group]) => {
      const paths = new Set(group.map(({ url }) => new URL(url).pathname))
      return wrapLine(`${heading}: ${[...paths].join(' ')}`, 92, 2).map((line) => `  ${line}`)
    })
    const answering = pages.find(({ response }) => response !== undefined)
    const details = [suggestWorkload(answering)]
    if (tried.length > 0) details.push('These were tried:', ...tried)
    else details.push('No app listens for other containers. Bind it to 0.0.0.0.')
    if (failed !== undefined) details.push(this.#describe(failed))
    const demand = this.#wanted.length === 0 ? 'succeeds' : `queries ${this.#wanted.join(' or ')}`
    return this.#failure(`found no request that ${demand}. Which URL of your app does? Add it:`, details)
  }
}

function formatRequest({ url, headers }: PageRequest): string {
  return toFlow(Object.keys(headers).length === 0 ? { get: url } : { get: url, headers })
}

/** @param answered a request whose headers, such as `Host`, the app may require */
export function suggestWorkload(answered: PageRequest | undefined): string {
  const origin = answered ? new URL(answered.url).origin : 'http://SERVICE:PORT'
  return `workload: { check: ${formatRequest({ url: `${origin}/PATH`, headers: answered?.headers ?? {} })} }`
}

/** Derives a short name from the end of each URL's path. */
export function nameRequests(urls: readonly string[]): readonly string[] {
  const taken = new Set<string>(reservedRequestNames)
  return urls.map((url) => {
    const words = new URL(url).pathname
      .toLowerCase()
      .replace(/\.\w+$/, '')
      .match(/[a-z][a-z\d]*/g) ?? ['home']
    const stem = words.slice(-2).join('-').slice(0, 20)
    let name = stem
    for (let number = 2; taken.has(name); number += 1) name = `${stem}-${number}`
    taken.add(name)
    return name
  })
}

function formatFindings(findings: readonly Finding[]): readonly string[] {
  const names = nameRequests(findings.map(({ page }) => page.url))
  return findings.map(
    ({ page, callees }, index) =>
      `${names[index]}: ${formatRequest(page)} # reaches ${callees.join(', ') || 'nothing'}`,
  )
}

/**
 * Waits for the apps to listen, but only for a limited time. An app without a health check that is still starting
 * cannot be distinguished from a service that never listens.
 */
export async function waitForApps(world: ComposeWorld, definition: Definition, options: ReadyOptions) {
  const findSigns = async (): Promise<readonly string[]> => {
    await refuseExited(world, definition)
    // The search for requests repeats itself if it has begun too early, but a user's visit cannot.
    return options.withoutWorkload
      ? findUnservingApps(world, definition)
      : findSignsOfStart(world, definition, { maySend: true })
  }
  const signs = await waitUntil(findSigns, patienceMs(definition, options), options.signal, options.note, startPollMs)
  return { findSigns, wasPremature: () => signs.length > 0 }
}

/** @throws EditNeeded if the app is not set up, or if no request reaches a dependency that it must */
export async function addRequests(world: ComposeWorld, definition: Definition, options: ReadyOptions): Promise<void> {
  const start = { name: 'the search for requests', ...(await waitForApps(world, definition, options)) }
  const { search, findings } = await retryAfterStart(definition, options, start, async () => {
    const own = new RequestSearch(world, definition, options)
    return { search: own, findings: await own.run() }
  })
  const requests = formatFindings(findings)
  const lines = ['', foundComment, checkComment, 'workload:']
  if (findings.some(({ page }) => page.url.startsWith('https:'))) lines.push('  insecure: true')
  lines.push('  requests:', ...requests.map((request) => `    ${request}`))
  await addToTopology(definition.file, [lines.join('\n')])
  options.say?.([`found a workload, and added it to ${displayPath(definition.file.path)}:`, ...requests].join('\n'))
  if (search.unreached.length > 0)
    options.say?.(`found no GET request that always reaches ${search.unreached.join(' or ')}; add a request that does`)
}
