// Derives a workload from a recording. It keeps a guess only if its replay works in a world that has just been set up.
import { isDeepStrictEqual } from 'node:util'
import { isOfWorker } from '#schema/load/uses.ts'
import type { TrialReply } from '#schema/load/trial.ts'
import { formatFirstFew, formatList } from '#schema/values.ts'
import { EditNeeded } from '#util/errors.ts'
import { nameRequests } from '#compose/search/find-requests.ts'
import { calleesOf } from '#compose/search/request-traffic.ts'
import { type Changes, findChanges, isChange, nameOfChange } from './changes.ts'
import { type Choices, type Draft, draftWorkload, type Project } from './draft.ts'
import { describeExchange, type Exchange, isDownload, isPage, pathOnly, type Recording, sends } from './exchange.ts'
import { describeFailedStep, explainFailure, type Failure } from './failures.ts'
import type { Measure, Replayer } from './replay.ts'
import { type Omission, omissions } from './request.ts'
import {
  actionOf,
  findComparablePages,
  findCompletions,
  findFurtherSteps,
  findPages,
  findReads,
  findUpdates,
  findWrites,
  isSearch,
  type ItemRequest,
} from './roles.ts'
import { changesIn, type Proof, proofOf, type StoredData, textsToFind } from './proof.ts'
import { type FailedStep, replaySetup } from './replay-setup.ts'
import { looksRandom } from './values.ts'

type Table = TrialReply['tables'][number]

export interface DeriveOptions {
  readonly recording: Recording
  readonly project: Project
  readonly replayer: Replayer
  /** By service, the URL of each SQL database, as the topology states it. */
  readonly databaseUrls: Readonly<Record<string, string>>
  /** Freezes the services while `work` runs. */
  readonly whileFrozen: <Result>(services: readonly string[], work: () => Promise<Result>) => Promise<Result>
  readonly note: (text: string) => void
}

export interface Derived {
  readonly draft: Draft
  /** The tables that received the key at once, and those that received it later. */
  readonly tables: { readonly direct: readonly Table[]; readonly late: readonly Table[] }
  /** By named request, the services that the write and the read do not reach. */
  readonly reached: Readonly<Record<string, readonly string[]>>
  /** A sentence for each request that the user has shown, but that did not work in the replay. */
  readonly dropped: readonly string[]
  /** Absent unless the data after the visit is known. */
  readonly proof?: Proof | undefined
}

/** The limits on the candidates to try. A trial that fails can take 10 s. */
const limits = { writes: 4, steps: 6, reads: 4, updates: 3, pages: 40, pagesMs: 60_000, compared: 80, named: 3 }
/** How long the tables are watched after a write. */
const lateMs = { withWorker: 10_000, withoutWorker: 2000 }
const effectWithin = '30s'
/** The lag that a search is given if it does not show a new item within the trial's default time. */
const searchWithin = '30s'

const isSameTable = (left: Table, right: Table): boolean => left.service === right.service && left.table === right.table

class Derivation {
  readonly #options: DeriveOptions
  /** The trials' replies, by workload. Different choices often give the same workload. */
  readonly #replies = new Map<string, TrialReply>()
  readonly #dropped: string[] = []
  /** The changes that the replay lacks. */
  readonly #omitted = new Set<Exchange>()
  readonly #droppedReads = new Set<Exchange>()
  /** The data at the start, after the first write, and after the last trial if one has tried a rejected change. */
  readonly #data: StoredData[] = []
  #project: Project
  #failedSteps: readonly FailedStep[] = []

  constructor(options: DeriveOptions) {
    this.#options = options
    this.#project = options.project
  }

  async run(): Promise<Derived> {
    const changes = this.#findChanges()
    await this.#listData()
    await this.#setUp(changes)
    await this.#spreadCounters()
    const written = await this.#addRead(await this.#findWrite())
    await this.#listData()
    const omittedFromSetup = this.#omitted.size
    const proven = await this.#addRead(await this.#addSteps(written, changes))
    const { choices, reached, workers } = await this.#addRequests(proven)
    const tables = await this.#findTables(choices, workers)
    const complete = await this.#addUpdate(await this.#addReads(await this.#addEffect(choices, tables.late)))
    this.#options.note('removing what the app does not need')
    const shortest = await this.#omit(complete, omissions)
    // An omitted field may have taken the key to a table.
    const { tables: remaining } = await this.#try(shortest)
    const direct = tables.direct.filter((table) => remaining.some((other) => isSameTable(table, other)))
    const hasRejectedChange = this.#omitted.size > omittedFromSetup
    if (hasRejectedChange) await this.#listData()
    const final = await this.#addPages(shortest)
    const draft = this.#draft(final)
    this.#nameUnusedChanges(changes, final, draft)
    const proof = await this.#prove(draft, { hasWorkers: workers.length > 0 })
    return { draft, tables: { ...tables, direct }, reached, dropped: this.#dropped, proof }
  }

  async #listData(): Promise<void> {
    const { recording, replayer } = this.#options
    if (recording.stored !== undefined) this.#data.push(await replayer.listData([]))
  }

  /**
   * The first login or page may create a row once, so the trials count as a part of the replay. The later ones do not if
   * one of them has tried a change that the workload lacks.
   */
  async #prove(draft: Draft, { hasWorkers }: Readonly<{ hasWorkers: boolean }>): Promise<Proof | undefined> {
    const { recording, replayer, note } = this.#options
    const [atStart, afterFirstWrite, afterTrials = afterFirstWrite] = this.#data
    if (recording.stored === undefined || !atStart || !afterFirstWrite || !afterTrials) return undefined
    note('comparing the data with that of the visit')
    await replayer.trial(draft)
    if (hasWorkers) await replayer.pause(lateMs.withWorker)
    const atEnd = await replayer.listData(textsToFind(recording))
    const replayed = changesIn([atStart, afterFirstWrite], [afterTrials, atEnd])
    return proofOf(recording, replayed, { ofWrite: draft.ofWrite, omitted: [...this.#omitted] })
  }

  #draft(choices: Choices): Draft {
    return draftWorkload(this.#options.recording, this.#project, choices)
  }

  async #try(choices: Choices): Promise<TrialReply> {
    const draft = this.#draft(choices)
    const id = JSON.stringify(draft.workload)
    if (!this.#replies.has(id)) this.#replies.set(id, await this.#options.replayer.trial(draft))
    return this.#replies.get(id)!
  }

  async #works(choices: Choices): Promise<boolean> {
    return (await this.#try(choices)).problem === null
  }

  #listWrites(): readonly Choices[] {
    const { recording, replayer } = this.#options
    return findWrites(recording)
      .slice(0, limits.writes)
      .flatMap((write) => {
        const reads = replayer.hasTables ? [undefined] : this.#listLoadReads(write)
        // The cheaper form may seem to work without its upload, or on an item of the setup that has the same number.
        const [cheap, fresh] = [false, true].map((isFresh) => this.#draft({ write, isFresh }))
        const hasMoreChanges = fresh!.ofWrite.filter(isChange).length > cheap!.ofWrite.filter(isChange).length
        const forms = hasMoreChanges || fresh!.obtainsNumber ? [true, false] : [false, true]
        return forms.flatMap((isFresh) => reads.map((read) => ({ write, isFresh, read: read?.exchange, id: read?.id })))
      })
  }

  /** The candidates for the read of the load. A search may lag, so it is one only if nothing else finds the keys. */
  #listLoadReads(write: Exchange): readonly ItemRequest[] {
    const { recording, replayer } = this.#options
    const reads = findReads(recording, write).filter(
      ({ exchange }) => !isDownload(exchange) && !sends(exchange, recording.editMarker),
    )
    const { own = [], searches = [] } = Object.groupBy(reads, ({ exchange }) =>
      isSearch(exchange, recording) ? 'searches' : 'own',
    )
    return (replayer.hasTables ? own : [...own, ...searches]).slice(0, limits.reads)
  }

  #findChanges(): Changes {
    const { recording } = this.#options
    const writes = findWrites(recording).slice(0, limits.writes)
    const ofWrites = writes.flatMap((write) => this.#draft({ write, isFresh: true }).ofWrite)
    const { ofSetup, ofItem } = findChanges(recording, writes[0]!, ofWrites)
    const all = new Set([...ofItem, ...ofWrites.filter(isChange)])
    return { ofSetup, ofItem: recording.exchanges.filter((exchange) => all.has(exchange)) }
  }

  async #setUp({ ofSetup: changes }: Changes): Promise<void> {
    const { recording, project, replayer } = this.#options
    const replayed = await replaySetup(recording, project, replayer, { changes, write: findWrites(recording)[0]! })
    this.#project = replayed.project
    this.#failedSteps = replayed.failed
    for (const step of replayed.failed.filter(({ exchange }) => changes.includes(exchange))) {
      this.#omitted.add(step.exchange)
      this.#dropped.push(describeFailedStep(step))
    }
  }

  /** Afterwards, a number that is taken for the item's ID fails its trial if it is the ID of something else. */
  async #spreadCounters(): Promise<void> {
    const stores = await this.#options.replayer.spreadCounters()
    if (stores.length > 0)
      this.#dropped.push(`The counters of ${formatList(stores)} could not be changed, so check each use of {id}.`)
  }

  /** Adds the item's later changes to the write, such as the upload of its file. */
  async #addSteps(proven: Choices, { ofItem }: Changes): Promise<Choices> {
    const { recording, note } = this.#options
    const { ofWrite } = this.#draft(proven)
    const steps = findFurtherSteps(recording, proven.write, ofItem).filter((step) => !ofWrite.includes(step))
    let choices = proven
    for (const step of steps.slice(0, limits.steps)) {
      note(`trying ${describeExchange(step)}`)
      const longer = { ...choices, completion: [...(choices.completion ?? []), step] }
      if (await this.#works(longer)) choices = longer
      else if (await this.#works({ ...longer, isFresh: true })) choices = { ...longer, isFresh: true }
      else this.#drop(step, await this.#try(longer))
    }
    return choices
  }

  #nameUnusedChanges({ ofItem }: Changes, { update }: Choices, { ofWrite }: Draft): void {
    const used = [...ofWrite, ...(update ? [update] : []), ...this.#omitted].map(nameOfChange)
    const unused = ofItem.filter((change) => !used.includes(nameOfChange(change)))
    for (const change of unused) this.#omitted.add(change)
    for (const name of new Set(unused.map(nameOfChange)))
      this.#dropped.push(`${name} was left out, because it changed the item that the write and the update replace.`)
  }

  async #findWrite(): Promise<Choices> {
    const { recording, note } = this.#options
    const failures: Failure[] = []
    const temporary: Choices[] = []
    for (const choices of this.#listWrites()) {
      note(`trying ${choices.write.method} ${pathOnly(choices.write)}`)
      const draft = this.#draft(choices)
      const hasSameLogin = (other: Failure): boolean =>
        isDeepStrictEqual(other.draft.workload['login'], draft.workload['login'])
      // Repeating a rejected login could lock the account.
      if (failures.some((other) => other.reply.problem!.kind === 'login' && hasSameLogin(other))) continue
      const reply = await this.#try(choices)
      if (isStored(reply)) return choices
      if (reply.problem === null) temporary.push(choices)
      else failures.push({ choices, draft, reply })
    }
    const accepted = temporary.at(-1) ?? failures.findLast(({ reply }) => reply.problem!.kind === 'not-found')?.choices
    for (const choices of accepted === undefined ? [] : continuationsOf(recording, accepted))
      if (isStored(await this.#try(choices))) return choices
    if (temporary[0] !== undefined) return temporary[0]
    throw new EditNeeded(explainFailure(recording, failures[0], this.#failedSteps))
  }

  async #addRead(choices: Choices): Promise<Choices> {
    if (choices.read !== undefined) return choices
    for (const { exchange: read, id } of this.#listLoadReads(choices.write)) {
      this.#options.note(`trying ${describeExchange(read)}`)
      const reply = await this.#try({ ...choices, read, id })
      if (reply.problem === null && !isConstant(reply, 'read', read)) return { ...choices, read, id }
    }
    return choices
  }

  #drop(exchange: Exchange, { problem }: TrialReply): void {
    const { status = null } = problem!.request ?? {}
    let reason = problem!.kind === 'update' ? 'changed nothing that a read shows' : 'did not show a new item'
    if (status === null || status >= 400) reason = status === null ? 'got no response' : `got status ${status}`
    if (isChange(exchange)) this.#omitted.add(exchange)
    else this.#droppedReads.add(exchange)
    this.#dropped.push(`${describeExchange(exchange)} was left out, because it ${reason} in the replay.`)
  }

  /** Adds the other paths on which the user saw the item. A trial stops at the first path that fails, and names it. */
  async #addReads(proven: Choices): Promise<Choices> {
    const { recording, note } = this.#options
    const found = findReads(recording, proven.write)
    const id = proven.id ?? found.find((read) => read.id !== undefined)?.id
    const pathOf = (exchange: Exchange): string =>
      `${pathOnly(exchange)} ${actionOf(exchange)} ${isSearch(exchange, recording)}`
    const others = found
      .filter((read) => read.id === undefined || read.id.value === id?.value)
      .toSorted((left, right) => left.exchange.path.length - right.exchange.path.length)
      .filter(({ exchange }) => proven.read === undefined || pathOf(exchange) !== pathOf(proven.read))
    // Of two searches, the one for the edit is kept, because `{update}` is the key of an item without an update.
    // Otherwise the shortest URL is, which leads to a file rather than its thumbnail.
    const candidates = [...Map.groupBy(others, ({ exchange }) => pathOf(exchange)).values()]
      .map((alike) => alike.find(({ exchange }) => sends(exchange, recording.editMarker)) ?? alike[0]!)
      .slice(0, limits.reads)
    const names = nameExchanges(
      candidates.map(({ exchange }) => exchange),
      recording,
    )
    const reads = new Map<string, ItemRequest & { readonly within?: string }>(
      candidates.map((read, index) => [names[index]!, read]),
    )
    while (reads.size > 0) {
      note('trying the other requests that showed the item')
      const usesId = reads.values().some((read) => read.id !== undefined)
      const choices = { ...proven, id: usesId ? id : proven.id, reads: Object.fromEntries(reads) }
      const reply = await this.#try(choices)
      if (reply.problem === null) {
        const lists = [...reads].filter(([name, { exchange }]) => isConstant(reply, `reads.${name}`, exchange))
        if (lists.length === 0) return choices
        for (const [name] of lists) reads.delete(name)
        continue
      }
      const failed = [...reads].find(([name]) => reply.problem!.request?.name === `reads.${name}`)
      const [name, read] = failed ?? [...reads].at(-1)!
      const mayLag = reply.problem.request?.status === 200 && isSearch(read.exchange, recording)
      if (mayLag && read.within === undefined) reads.set(name, { ...read, within: searchWithin })
      else if (reads.delete(name)) this.#drop(read.exchange, reply)
    }
    return proven
  }

  async #addUpdate(proven: Choices): Promise<Choices> {
    const { recording, note } = this.#options
    if (proven.read === undefined && proven.reads === undefined) return proven
    const attempts = findUpdates(recording, proven.write, proven.id)
      .slice(0, limits.updates)
      .flatMap(({ exchange: update, id }) =>
        [false, true].map((isVersioned) => ({ ...proven, id, update, isVersioned })),
      )
    for (const choices of attempts) {
      note(`trying ${describeExchange(choices.update)}`)
      if (await this.#works(choices)) return choices
    }
    if (attempts[0] !== undefined) this.#drop(attempts[0].update, await this.#try(attempts[0]))
    return proven
  }

  /** The visit's other pages by their paths in the workload, those of the item and of the setup first, and other files last. */
  #listPages(proven: Choices): ReadonlyMap<string, Exchange> {
    const { read, reads = {}, requests = {} } = proven
    const used = [read ?? [], Object.values(reads).map(({ exchange }) => exchange), Object.values(requests)].flat()
    const { login } = this.#draft(proven).workload
    const pages = findComparablePages(this.#options.recording, proven.write).flatMap((page) => {
      const draft = this.#draft({ ...proven, pages: [page] })
      const [path] = draft.workload['pages'] as [string]
      const isOfData = path.includes('{')
      // Servers offer ranges only of files, which without an item's ID are mostly those of the app itself.
      const isStatic = !isOfData && (isDownload(page) || page.response.headers['accept-ranges'] === 'bytes')
      const isUsed = used.some((other) => other.path === page.path)
      // A page must not change the login: if that failed, the whole load would fail too.
      const needsMore = path.includes('$') || !isDeepStrictEqual(draft.workload['login'], login)
      return isUsed || needsMore ? [] : [{ path, page, rank: Number(isStatic) - Number(isOfData) }]
    })
    const sorted = pages.toSorted((left, right) => left.rank - right.rank)
    return new Map(sorted.slice(0, 2 * limits.compared).map(({ path, page }) => [path, page]))
  }

  /** This also proves that the login can be repeated, which a sign-up cannot. */
  async #addPages(proven: Choices): Promise<Choices> {
    const { recording, replayer, note } = this.#options
    note('trying the other pages')
    const pages = this.#listPages(proven)
    const draft = this.#draft({ ...proven, pages: [...pages.values()] })
    let working = await replayer.findWorkingPages(draft)
    if (working === null) {
      const reply = await replayer.trial(this.#draft(proven), { sharesLogin: false })
      if (reply.problem !== null)
        throw new EditNeeded(explainFailure(recording, { choices: proven, draft, reply }, this.#failedSteps))
      working = (await replayer.findWorkingPages(draft)) ?? []
    }
    const kept = working
      .slice(0, limits.compared)
      .toSorted()
      .flatMap((path) => pages.get(path) ?? [])
    const complete = { ...proven, pages: kept }
    this.#nameUnusedFiles(complete)
    return complete
  }

  /** A user expects a drill to compare the pictures and downloads that they have opened. */
  #nameUnusedFiles({ write, read, reads = {}, pages = [] }: Choices): void {
    const used = [read ?? [], Object.values(reads).map(({ exchange }) => exchange), pages].flat().map(pathOnly)
    const unused = findComparablePages(this.#options.recording, write).filter(
      (page) => isDownload(page) && !used.includes(pathOnly(page)) && !this.#droppedReads.has(page),
    )
    const names = [...new Set(unused.map(describeExchange))]
    if (names.length > 0)
      this.#dropped.push(`The pages to compare lack ${formatFirstFew(names, limits.named)}, which you have opened.`)
  }

  async #addRequests(proven: Choices) {
    const { recording, replayer, note } = this.#options
    const { login } = this.#draft(proven).workload
    const lengthOf = (requests: unknown): number => [requests ?? []].flat().length
    // Pages that need a further request in the login are omitted: if that request failed, all others would fail too.
    const needsNoMore = (page: Exchange): boolean =>
      lengthOf(this.#draft({ ...proven, requests: { page } }).workload['login']) === lengthOf(login)
    const candidates = findPages(recording, proven.write).slice(0, limits.pages).filter(needsNoMore)
    const pages = Object.fromEntries(candidates.map((page, index) => [`page-${index}`, page]))
    note('measuring the services that each request reaches')
    const measure = await replayer.install(this.#draft({ ...proven, requests: pages }))
    const uses = (await measure('write')) ?? []
    const covered = calleesOf([...uses, ...((proven.read && (await measure('read'))) ?? [])])
    const kept = await selectPages(pages, covered, measure)
    const names = nameExchanges(
      kept.map(({ page }) => page),
      recording,
    )
    const choices = { ...proven, requests: Object.fromEntries(kept.map(({ page }, index) => [names[index]!, page])) }
    const workers = [...new Set(uses.filter(isOfWorker).map(({ caller }) => caller))]
    if (!(await this.#works(choices))) return { choices: proven, reached: {}, workers }
    return { choices, reached: Object.fromEntries(kept.map(({ added }, index) => [names[index]!, added])), workers }
  }

  async #findTables(
    { write, completion = [], isFresh, effect }: Choices,
    workers: readonly string[],
  ): Promise<Derived['tables']> {
    const { replayer, whileFrozen, note } = this.#options
    if (!replayer.hasTables) return { direct: [], late: [] }
    note('searching the tables for the key')
    const waitMs = workers.length > 0 ? lateMs.withWorker : lateMs.withoutWorker
    const { tables } = await replayer.trial(this.#draft({ write, completion, isFresh, effect }), {
      tablesWithinMs: waitMs,
    })
    // Repeat the write with the workers frozen, because a fast worker's rows would look like the write's own.
    const withoutWorkers = () => replayer.trial(this.#draft({ write, completion, isFresh }))
    const early = workers.length === 0 ? tables : (await whileFrozen(workers, withoutWorkers)).tables
    const isDirect = (table: Table): boolean => !table.isLate && early.some((other) => isSameTable(table, other))
    return { direct: tables.filter(isDirect), late: tables.filter((table) => !isDirect(table)) }
  }

  async #addEffect(choices: Choices, late: readonly Table[]): Promise<Choices> {
    if (late.length === 0) return choices
    this.#options.note('trying an effect')
    const queries = late.flatMap(({ service, table, columns: [column] }) => {
      const url = this.#options.databaseUrls[service]
      const needsNoQuotes = /^[a-z_][\da-z_.]* [a-z_][\da-z_]*$/.test(`${table} ${column}`)
      return url === undefined || !needsNoQuotes
        ? []
        : [{ within: effectWithin, url, query: `SELECT ${column} FROM ${table}` }]
    })
    const withQuery = queries.slice(0, 1).map((effect) => ({ ...choices, effect }))
    // Without a read, the effect is searched in the tables, even inside longer texts.
    for (const candidate of [
      ...withQuery,
      { ...choices, read: undefined, id: undefined, effect: { within: effectWithin } },
    ])
      if (await this.#works(candidate)) return candidate
    return choices
  }

  /** Omits as many parts as possible. It tries all at once, and then splits them in two. */
  async #omit(choices: Choices, parts: readonly Omission[]): Promise<Choices> {
    const shorter = { ...choices, omitted: [...(choices.omitted ?? []), ...parts] }
    if (await this.#works(shorter)) return shorter
    const without = (part: Omission): Draft => this.#draft({ ...choices, omitted: [...(choices.omitted ?? []), part] })
    const present = parts.filter((part) => !isDeepStrictEqual(without(part).workload, this.#draft(choices).workload))
    if (present.length <= 1) return choices
    // The parts of the login go first if there are others, so that the remaining trials can share one login.
    const ofLogin = present.filter(
      (part) => !isDeepStrictEqual(without(part).workload['login'], this.#draft(choices).workload['login']),
    )
    const isMixed = ofLogin.length > 0 && ofLogin.length < present.length
    const first = isMixed ? ofLogin : present.slice(0, Math.ceil(present.length / 2))
    return this.#omit(
      await this.#omit(choices, first),
      present.filter((part) => !first.includes(part)),
    )
  }
}

/**
 * Whether a read's replayed URL equals the recorded one, because a constant was mistaken for the item's ID. Such a URL
 * leads to a list, which shows new items only while it is short.
 */
function isConstant({ requests }: TrialReply, name: string, read: Exchange): boolean {
  return read.method === 'GET' && requests.some((request) => request.name === name && request.url.endsWith(read.path))
}

/** Names each request after its path, without the item's ID or marker. */
function nameExchanges(exchanges: readonly Exchange[], { marker, editMarker }: Recording): readonly string[] {
  const isWord = (text: string): boolean =>
    !looksRandom(text) && ![marker, editMarker].some((own) => text.includes(own))
  const wordsOf = (exchange: Exchange) => `${pathOnly(exchange)}/${actionOf(exchange)}`.split(/[/ ]/).filter(isWord)
  return nameRequests(exchanges.map((exchange) => exchange.origin + wordsOf(exchange).join('/')))
}

/**
 * Whether the write has stored its key for good. An editor's preview or a wizard's first step may keep the key too, but
 * only for a while.
 */
function isStored({ problem, tables }: TrialReply): boolean {
  const isTemporary = ({ table }: Table): boolean => /cache|session|stash|transient|te?mp(?![a-z])/i.test(table)
  return problem === null && (tables.length === 0 || !tables.every(isTemporary))
}

/** The choices to try if a write was accepted but not stored: it may need a further request, or a slow worker. */
function continuationsOf(recording: Recording, accepted: Choices): readonly Choices[] {
  const completed = findCompletions(recording, accepted.write).map((completion) => ({
    ...accepted,
    completion,
    isFresh: true,
  }))
  return [...completed, { ...accepted, effect: { within: effectWithin } }]
}

/**
 * For each service that is not covered yet, keeps the first HTML page and the first API request that reach it. Both are
 * kept, because a page often loads its data through an API request.
 */
async function selectPages(pages: Readonly<Record<string, Exchange>>, covered: readonly string[], measure: Measure) {
  const kept: { readonly page: Exchange; readonly added: readonly string[] }[] = []
  const deadlineMs = performance.now() + limits.pagesMs
  for (const [name, page] of Object.entries(pages)) {
    if (performance.now() > deadlineMs) break
    const alike = kept.filter((other) => isPage(other.page) === isPage(page))
    const isNew = (callee: string): boolean => ![...covered, ...alike.flatMap(({ added }) => added)].includes(callee)
    const uses = await measure(name, (early) =>
      early.some(({ callee, isBackground }) => !isBackground && isNew(callee)),
    )
    const added = calleesOf(uses ?? []).filter(isNew)
    if (added.length > 0) kept.push({ page, added })
  }
  return kept
}

/** The recording must have passed `requireMarker`. @throws EditNeeded with what to do, if no write works */
export function deriveWorkload(options: DeriveOptions): Promise<Derived> {
  return new Derivation(options).run()
}
