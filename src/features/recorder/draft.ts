// Translates recorded requests into a topology's `workload`. A draft is a guess until a trial has replayed it.
import { escapeDollars } from '#util/json-strings.ts'
import { isPlaceholder } from '#util/secret-patterns.ts'
import { isDistinctive } from '#util/secrets.ts'
import { memoize } from '#util/memoize.ts'
import { createdIdsOf, findCreatedId } from './changes.ts'
import { completesItem, Correlator, type Supplier } from './correlate.ts'
import {
  bodyValuesOf,
  cookiesSentBy,
  cookiesSetBy,
  type Exchange,
  isReading,
  type NamedValue,
  type Recording,
  sends,
  urlPartsOf,
} from './exchange.ts'
import { Inputs } from './inputs.ts'
import {
  extractCommonHeaders,
  hasMarker,
  literal,
  type Omission,
  type Part,
  type Request,
  Translator,
  withoutUnusedCaptures,
} from './request.ts'
import { findLogin, inlinePasswordsOf, isSearch, type ItemId, sendsId, sendsPassword } from './roles.ts'
import {
  escapePattern,
  isCounter,
  isCredentialName,
  isIdName,
  isPasswordName,
  isToken,
  isUuid,
  looksRandom,
  placeholderNameOf,
} from './values.ts'
import { variesSafely } from './unique-uploads.ts'

export interface Choices {
  readonly write: Exchange
  /** Whether each write obtains its own tokens and IDs. Otherwise the login captures them once. */
  readonly isFresh: boolean
  /** The requests that follow the write and complete its item, such as a confirmation or an attachment. */
  readonly completion?: readonly Exchange[]
  /** Set if a later request selects the item by its ID. */
  readonly id?: ItemId | undefined
  readonly read?: Exchange | undefined
  /** The further reads, by name. */
  readonly reads?: Readonly<Record<string, { readonly exchange: Exchange; readonly within?: string }>>
  readonly update?: Exchange
  /** Whether the update first requests the numbers and times that it sends back, one of which may be a lock. */
  readonly isVersioned?: boolean
  /** The requests that join the load, by name. */
  readonly requests?: Readonly<Record<string, Exchange>>
  /** The pages that are only compared. */
  readonly pages?: readonly Exchange[]
  readonly effect?: Readonly<Record<string, string>> | undefined
  readonly omitted?: readonly Omission[]
}

export interface Project {
  /** The variables that the topology can already use. */
  readonly variables: Readonly<Record<string, string | undefined>>
  /** The placeholders that `setup` has captured, with the values that they had during the visit. */
  readonly values: Readonly<Record<string, string>>
  /** The recorded requests that have set up the world. */
  readonly setup?: Pick<Draft, 'variables' | 'secrets'> & { readonly steps: readonly Request[] }
  /** Stores a file to upload, and returns its path for the topology. */
  readonly storeUpload: (content: Buffer, extension: string) => string
}

export interface Draft {
  /** The steps to add to the topology's `setup`. */
  readonly setup: readonly Request[]
  readonly workload: Record<string, unknown>
  /** The new variables that the workload uses. */
  readonly variables: Readonly<Record<string, string>>
  /** The passwords and tokens that were replaced by variables or placeholders. */
  readonly secrets: readonly string[]
  /** The names of the tokens that no response had. */
  readonly unexplained: readonly string[]
  /** The recorded requests of which the write consists. */
  readonly ofWrite: readonly Exchange[]
  /** Whether each write obtains a number of its own, as that of the item which an editor reserves. */
  readonly obtainsNumber: boolean
}

type Sequence = 'setup' | 'login' | 'write' | 'update'

/** The request that is being translated. */
interface Use {
  readonly exchange: Exchange
  readonly sequence: Sequence | 'read' | 'request' | 'page'
}

const databaseVariable = /postgres|pg|mysql|maria|redis|mongo|rabbit|db|database|smtp/i
/** Matches an option, an ID or a user name, as opposed to a text that may be personal data. */
const plainWord = /^[\w./-]*$/
/** Whether the text has the value in quotes, or as the content of an XML element. */
const isQuoted = (value: string, text: string): boolean =>
  new RegExp(`["'>]${escapePattern(value)}\\\\?["'<]`).test(text)

const knownConstantsOf = memoize((_recording: Recording) => new Map<string, boolean>())

/** Whether the value is in one of the app's scripts, which can have many megabytes. */
function isConstant(recording: Recording, value: string): boolean {
  const known = knownConstantsOf(recording)
  if (!known.has(value))
    known.set(
      value,
      recording.scripts.some((script) => script.includes(value)),
    )
  return known.get(value)!
}

/** Whether a number is the item's own, and not an equal one of its parent. @param inPath the item's number in the path */
function isOwnNumber({ name }: NamedValue, inPath: NamedValue | undefined): boolean {
  return inPath === undefined || /^_?id$/i.test(name) || placeholderNameOf(name) === placeholderNameOf(inPath.name)
}

const withoutUndefined = <Value extends object>(value: Value): Value => JSON.parse(JSON.stringify(value)) as Value

function unusedName(stem: string, isTaken: (name: string) => boolean): string {
  let name = stem
  for (let number = 2; isTaken(name); number += 1) name = `${stem}${number}`
  return name
}

class Drafter {
  readonly #recording: Recording
  readonly #project: Project
  readonly #choices: Choices
  /** The login before the write, or before the current step of the setup. */
  #login: Exchange | undefined
  readonly #inputs: Inputs
  #correlator: Correlator
  /** Finds the suppliers whose requests each write repeats for itself. */
  readonly #writeCorrelator: Correlator
  readonly #steps = {
    setup: new Map<Exchange, Request>(),
    login: new Map<Exchange, Request>(),
    write: new Map<Exchange, Request>(),
    update: new Map<Exchange, Request>(),
  }
  /** The captured values, by the name of their placeholder. */
  readonly #captures = new Map<string, { readonly value: string; readonly sequence: Sequence }>()
  readonly #uuids: string[] = []
  readonly #variables: Record<string, string>
  readonly #secrets: string[]
  readonly #unexplained = new Set<string>()

  constructor(recording: Recording, project: Project, choices: Choices) {
    this.#recording = recording
    this.#project = project
    this.#choices = choices
    this.#variables = { ...project.setup?.variables }
    this.#secrets = [...(project.setup?.secrets ?? [])]
    this.#login = findLogin(recording, choices.write)
    this.#inputs = Inputs.of(recording)
    this.#correlator = new Correlator(recording, this.#login, { hasKey: false })
    this.#writeCorrelator = new Correlator(recording, this.#login, { hasKey: true })
  }

  draftSetup(changes: readonly Exchange[]) {
    const ids: Record<string, string> = {}
    for (const change of changes) {
      this.#login = findLogin(this.#recording, change)
      this.#correlator = new Correlator(this.#recording, this.#login, { hasKey: false })
      const hasSession = this.#steps.setup.size > 0 && !this.#steps.setup.has(this.#login!)
      const logout = hasSession ? this.#correlator.findLogout() : undefined
      for (const exchange of [logout, this.#correlator.findLoginPage(), this.#login])
        if (exchange) this.#include(exchange, 'setup')
      for (const setter of this.#correlator.findCookieSetters(change, [...this.#steps.setup.keys()]))
        this.#include(setter, 'setup')
      this.#include(change, 'setup')
      for (const id of createdIdsOf(this.#recording, change))
        ids[this.#capture(id, { exchange: change, source: id.source }, 'setup').slice(1, -1)] = id.value
    }
    const requests = new Map([...this.#steps.setup].map(([exchange, request]) => [exchange, withoutUndefined(request)]))
    return { requests, ids, variables: this.#variables, secrets: this.#secrets }
  }

  draft(): Draft {
    const { write, completion = [], id, read, reads = {}, update, requests = {}, pages = [], effect } = this.#choices
    if (this.#login !== undefined) this.#include(this.#login, 'login')
    const written = this.#include(write, 'write')
    for (const exchange of completion) this.#include(exchange, 'write')
    if (update !== undefined) this.#include(update, 'update')
    const reading = read && this.#request({ exchange: read, sequence: 'read' })
    const further = Object.entries(reads).map(
      ([name, { exchange, within }]) => [name, { ...this.#request({ exchange, sequence: 'read' }), within }] as const,
    )
    const named = Object.entries(requests).map(
      ([name, exchange]) => [name, this.#request({ exchange, sequence: 'request' })] as const,
    )
    const paths = new Set(pages.map((exchange) => this.#translator({ exchange, sequence: 'page' }).translatePath()))
    if (id !== undefined) written['id'] = escapeDollars(id.source)
    this.#prepareSession()
    const sequences = [...this.#steps.write.values(), ...this.#steps.update.values()]
    const others = [...sequences, reading, ...[...further, ...named].map(([, request]) => request)]
    const headers = extractCommonHeaders(others.filter((request) => request !== undefined))
    const workload = {
      // A world's certificate is rarely one that this machine trusts.
      insecure: write.origin.startsWith('https:') || undefined,
      login: this.#list('login'),
      headers,
      write: this.#list('write'),
      update: this.#list('update'),
      read: reading,
      reads: further.length === 0 ? undefined : Object.fromEntries(further),
      effect,
      requests: named.length === 0 ? undefined : Object.fromEntries(named),
      pages: paths.size === 0 ? undefined : [...paths],
    }
    const setup = withoutUnusedCaptures(this.#project.setup?.steps ?? [], workload)
    const isUsed = (name: string): boolean => JSON.stringify([setup, workload]).includes(`\${${name}}`)
    return {
      setup,
      workload: withoutUndefined(workload),
      variables: Object.fromEntries(Object.entries(this.#variables).filter(([name]) => isUsed(name))),
      secrets: this.#secrets,
      unexplained: [...this.#unexplained],
      ofWrite: [...this.#steps.write.keys()],
      obtainsNumber: this.#captures.values().some(({ value, sequence }) => sequence === 'write' && isCounter(value)),
    }
  }

  #omits(omission: Omission): boolean {
    return this.#choices.omitted?.includes(omission) === true
  }

  #list(sequence: Sequence): Request | readonly Request[] | undefined {
    const steps = this.#steps[sequence]
    // The read that supplies an update may have been recorded after it.
    const order = sequence === 'update' ? [...steps.keys()] : this.#recording.exchanges
    const requests = order.map((exchange) => steps.get(exchange)).filter((request) => request !== undefined)
    return requests.length > 1 ? requests : requests[0]
  }

  #include(exchange: Exchange, sequence: Sequence): Request {
    const request = this.#steps[sequence].get(exchange) ?? this.#request({ exchange, sequence })
    this.#steps[sequence].set(exchange, request)
    return request
  }

  /** Adds the requests that contribute only a cookie. */
  #prepareSession(): void {
    const page = this.#correlator.findLoginPage()
    if (page !== undefined && !this.#omits('login-page')) this.#include(page, 'login')
    if (this.#omits('cookies')) return
    const included = [...this.#steps.login.keys(), ...this.#steps.write.keys()]
    for (const setter of this.#correlator.findCookieSetters(this.#choices.write, included))
      this.#include(setter, 'login')
  }

  #request(use: Use): Request {
    return this.#translator(use).translate()
  }

  #translator(use: Use): Translator {
    return new Translator(use.exchange, {
      markers: this.#recording,
      omits: (omission) => this.#omits(omission),
      text: (part) => this.#text(part, use),
      placeholder: (part) => this.#placeholder(part, use),
      variable: (name, value) => this.#variable(name, value),
      scriptCookies: () => this.#scriptCookies(use),
      storeUpload: this.#project.storeUpload,
      mayVary: (file) =>
        use.sequence === 'write' && (this.#omits('exact-files') || variesSafely(file, this.#recording)),
    })
  }

  /**
   * The cookies in which a page's script has stored a token. Other cookies may belong to any app on the user's machine.
   */
  #scriptCookies(use: Use): string {
    const issued = new Set(this.#recording.exchanges.flatMap(cookiesSetBy).map(({ name }) => name))
    return cookiesSentBy(use.exchange)
      .filter((cookie) => !issued.has(cookie.name) && isToken(cookie))
      .filter((cookie) => this.#correlator.suppliersOf(cookie, use.exchange).length > 0)
      .map((cookie) => `${cookie.name}=${this.#token({ ...cookie, place: 'header' }, use)}`)
      .join('; ')
  }

  /** The text that replaces a part in the template; undefined if the part is omitted. */
  #text(part: Part, use: Use): string | undefined {
    const { value, place } = part
    if (place === 'field' && value === '' && this.#omits('empty')) return undefined
    // A 13-digit timestamp in a parameter is a cache buster, which can be omitted.
    if (place === 'field' && /^[a-z]*1\d{12}$/.test(value) && this.#omits('generated')) return undefined
    const whole = this.#placeholder(part, use)
    if (whole !== undefined) return whole ?? undefined
    if (place === 'field' && !plainWord.test(value)) {
      const author = this.#inputs.authorOf(part)
      if (author === 'app' && this.#omits('prefilled')) return undefined
      const isAccount =
        use.sequence === 'setup' ? sendsPassword(this.#recording, use.exchange) : use.exchange === this.#login
      if (author === 'user' && isAccount) return this.#publicVariable(part.name, value)
    }
    // A weak password, such as `admin`, is also a part of other words.
    const isInside = (password: string): boolean =>
      isDistinctive(password) ? value.includes(password) : isQuoted(password, value)
    const passwords = [...inlinePasswordsOf(value), ...this.#inputs.passwords.filter(isInside)]
    const pieces = value.split(
      new RegExp(`(${[...passwords.map(escapePattern), String.raw`[\w-][\w.-]{15,}`].join('|')})`),
    )
    const replace = (piece: string): string | null | undefined => {
      if (passwords.includes(piece)) return this.#variable('password', piece)
      return piece !== value && looksRandom(piece)
        ? this.#placeholder({ name: '', value: piece, place: 'segment' }, use)
        : undefined
    }
    return pieces.map((piece) => replace(piece) ?? literal(piece, this.#recording)).join('')
  }

  /** The placeholder for a part. Undefined if the value stays as it is, and null if it is omitted. */
  #placeholder(part: Part, use: Use): string | null | undefined {
    const { name, value, place } = part
    if (value === '' || hasMarker(value, this.#recording)) return undefined
    const mayBeId = place === 'segment' || isIdName(name) || /^p(ost)?$/.test(name)
    if ((mayBeId || looksRandom(value)) && this.#isItemId(part, use)) return '{id}'
    const [captured] =
      Object.entries(this.#project.values).find(
        ([, projectValue]) => projectValue === value && (mayBeId || isToken(part)),
      ) ?? []
    if (captured !== undefined) return `{${captured}}`
    if (isPasswordName(name) && place !== 'segment' && !isPlaceholder(value)) return this.#variable(name, value)
    if (this.#isTypedPassword(part, use)) return this.#variable('password', value)
    // Judge a path segment by its value alone. Its `name` is just the preceding segment, as in /session/create.
    if (isToken(place === 'segment' ? { name: '', value } : part)) return this.#token(part, use)
    if (this.#mayBeToken(part, use)) return this.#token(part, use)
    if (use.exchange === this.#choices.update && this.#choices.isVersioned && /^\d\S*$/.test(value)) {
      const supplier = this.#itemSuppliersOf(part, use.exchange).find((candidate) => candidate.name === name)
      return supplier && this.#capture(part, supplier, 'update')
    }
    const isNumber = mayBeId && /^[1-9]\d*$/.test(value)
    if (!isNumber) return undefined
    if (use.sequence === 'setup') return this.#laterNumber(part, use.exchange)
    const isNew = this.#isCompletion(use) || (this.#choices.isFresh && use.exchange === this.#choices.write)
    return isNew ? this.#newNumber(part, use.exchange) : undefined
  }

  #isCompletion({ exchange, sequence }: Use): boolean {
    return sequence === 'write' && this.#choices.completion?.includes(exchange) === true
  }

  /** A new world lacks the recorded item, so the items that were created after it may get other numbers there. */
  #laterNumber(part: Part, user: Exchange): string | undefined {
    const { exchanges } = this.#recording
    const later = exchanges.slice(exchanges.indexOf(this.#choices.write), exchanges.indexOf(user))
    for (const exchange of later.filter((change) => this.#steps.setup.has(change) && !isReading(change)).toReversed()) {
      const found = findCreatedId(this.#recording, exchange, part)
      if (found === undefined) continue
      // Another kind of item may have the same number.
      const value = `${exchanges.indexOf(exchange)} ${part.value}`
      return this.#capture({ ...part, value }, { exchange, source: found.source }, 'setup')
    }
    return undefined
  }

  #isItemId(part: Part, { exchange, sequence }: Use): boolean {
    const { id, write } = this.#choices
    if (part.value !== id?.value || !['read', 'update', 'page'].includes(sequence)) return false
    if (!isCounter(id.value)) return true
    // Nothing verifies that a page shows the item, so it must name the number as the read does.
    const { exchanges } = this.#recording
    if (sequence === 'page') return part.name === id.name && exchanges.indexOf(exchange) > exchanges.indexOf(write)
    return isOwnNumber(
      part,
      urlPartsOf(exchange.path).findLast(({ value, isSegment }) => isSegment && value === id.value),
    )
  }

  #itemSuppliersOf({ value }: Part, edit: Exchange) {
    const { write, id, read } = this.#choices
    const isOfItem = (exchange: Exchange): boolean =>
      exchange === write ||
      sendsId(exchange, id) ||
      (sends(exchange, this.#recording.marker) && !isSearch(exchange, this.#recording))
    return this.#writeCorrelator.itemSuppliersOf(value, edit, isOfItem, read)
  }

  /** A value is a password because of its field. A distinctive one is replaced anywhere, or it would be saved. */
  #isTypedPassword(part: Part, { exchange }: Use): boolean {
    const { name, value, place } = part
    if (!this.#inputs.passwords.includes(value)) return false
    if (isDistinctive(value)) return true
    const kind = this.#inputs.kindOf(name)
    if (kind !== undefined) return kind === 'password'
    // A script may send a password under any name, but then the request has no other field for one.
    const isInPath = place === 'segment' && exchange.path.includes(`/${value}`)
    const isForPassword = (other: NamedValue): boolean =>
      isPasswordName(other.name) || this.#inputs.kindOf(other.name) === 'password'
    return !isInPath && !bodyValuesOf(exchange).some(isForPassword)
  }

  /**
   * Whether a value that does not look like a token may still be one, mainly because an earlier response supplied it.
   */
  #mayBeToken(part: Part, { exchange }: Use): boolean {
    const { value, place } = part
    if (!/^\S{8,}$/.test(value)) return false
    const isCode = /^(?=.*\d)(?=.*[a-z])[\w.+=-]{12,}$/i.test(value)
    if (place === 'header' && isCode) return true
    // A Unix timestamp counts too, because a form's token may be a signature of the time at which the form was shown.
    const mayBeIssued = place === 'header' || (place === 'field' && (isCode || /^1\d{9}$/.test(value)))
    return this.#writeCorrelator.suppliersOf(part, exchange).some(({ exchange: supplier, source }) => {
      if (typeof source === 'string') return mayBeIssued || supplier === this.#login
      return 'cookie' in source || (mayBeIssued && !('regex' in source))
    })
  }

  /**
   * The placeholder for a new item's number. Of several equal numbers, only the last one in the path and a field with
   * the same name are the item's own.
   */
  #newNumber(part: Part, exchange: Exchange): string | undefined {
    const inPath = urlPartsOf(exchange.path).findLast(({ value, isSegment }) => isSegment && /^\d+$/.test(value))
    if (!isOwnNumber(part, inPath)) return undefined
    const creator = this.#writeCorrelator.creatorOf(part, exchange)
    if (creator !== undefined) return this.#createdId(part, creator, exchange)
    const opener = this.#writeCorrelator.openerOf(part, exchange)
    return opener && this.#capture(part, opener, 'write')
  }

  /**
   * The placeholder for the ID of an item that the write creates. The ID of a parent stays as it is, so that the trial
   * reports that a new world lacks it.
   */
  #createdId(part: Part, creator: Supplier, user: Exchange): string | undefined {
    const isOwn = sends(creator.exchange, this.#recording.marker) || completesItem(user, part.value, creator.exchange)
    return isOwn ? this.#capture(part, creator, 'write') : undefined
  }

  /** The placeholder for a token that each update must request again, such as the item's version. */
  #currentToken(part: Part, exchange: Exchange): string | undefined {
    const isOfLogin = this.#findCapture(part.value, 'login') !== undefined
    if (part.name === 'authorization' || (isOfLogin && !this.#choices.isFresh)) return undefined
    const recent = this.#writeCorrelator.suppliersOf(part, exchange).findLast((other) => isReading(other.exchange))
    const ofItem = this.#itemSuppliersOf(part, exchange)
    const supplier = ofItem.find((other) => this.#steps.update.has(other.exchange)) ?? ofItem[0] ?? recent
    return supplier && this.#correlator.isLoggedIn(supplier.exchange)
      ? this.#capture(part, supplier, 'update')
      : undefined
  }

  /** A credential comes from the latest response that had it, and an ID from the first, which is rarely a list. */
  #setupToken(part: Part, exchange: Exchange): string | null | undefined {
    const suppliers = this.#correlator.suppliersOf(part, exchange)
    const supplier =
      this.#correlator.creatorOf(part, exchange) ??
      suppliers.findLast((candidate) => this.#steps.setup.has(candidate.exchange)) ??
      suppliers.at(isCredentialName(part.name) ? -1 : 0)
    if (supplier !== undefined) return this.#capture(part, supplier, 'setup')
    // A step runs only once, so an ID that the client has chosen can stay.
    return part.place !== 'header' && isIdName(part.name) ? undefined : this.#generated(part, 'setup')
  }

  #token(part: Part, { exchange, sequence }: Use): string | null | undefined {
    if (sequence === 'setup') return this.#setupToken(part, exchange)
    const current = sequence === 'update' ? this.#currentToken(part, exchange) : undefined
    if (current !== undefined) return current
    const isFresh = this.#choices.isFresh && sequence === 'write'
    const isNew = isFresh || this.#isCompletion({ exchange, sequence })
    const creator = (isNew ? this.#writeCorrelator : this.#correlator).creatorOf(part, exchange)
    if (creator !== undefined) return isNew ? this.#createdId(part, creator, exchange) : undefined
    if (isFresh && part.name !== 'authorization') {
      const recent = this.#writeCorrelator.suppliersOf(part, exchange)
      const latest = recent.find((candidate) => this.#steps.write.has(candidate.exchange)) ?? recent.at(-1)
      if (latest && this.#correlator.isLoggedIn(latest.exchange)) return this.#capture(part, latest, 'write')
    }
    const suppliers = this.#correlator.suppliersOf(part, exchange)
    const supplier = suppliers.find((candidate) => this.#steps.login.has(candidate.exchange)) ?? suppliers[0]
    return supplier === undefined ? this.#generated(part, sequence) : this.#capture(part, supplier, 'login')
  }

  /** Replaces a value that no response had, and that the client has therefore generated, or the user has typed. */
  #generated({ name, value, place }: Part, sequence: Use['sequence']): string | null | undefined {
    if (isCredentialName(name) && place !== 'segment') {
      if (this.#omits('unexplained')) return null
      this.#unexplained.add(name)
      return this.#variable(name, value)
    }
    if (isConstant(this.#recording, value)) return undefined
    if (place !== 'segment' && this.#omits('generated')) return null
    if (place === 'header' && /request-?id|correlation|trace|idempoten/.test(name)) return this.#uuid(value)
    if (sequence === 'update' && place !== 'header' && isUuid(value)) return this.#uuid(value)
    // The app may bind the session to an ID of the browser.
    const isOfSession = this.#login !== undefined && sends(this.#login, value)
    if (this.#choices.isFresh && sequence === 'write' && !isOfSession) {
      if (isUuid(value)) return this.#uuid(value)
      if (isIdName(name) || place === 'segment') return '{key}'
    }
    return value.length >= 16 || place === 'header' ? this.#variable(name, value) : undefined
  }

  #uuid(value: string): string {
    if (!this.#uuids.includes(value)) this.#uuids.push(value)
    const number = this.#uuids.indexOf(value) + 1
    return number === 1 ? '{uuid}' : `{uuid${number}}`
  }

  #findCapture(value: string, sequence: Sequence): string | undefined {
    return [...this.#captures].find(([, capture]) => capture.value === value && capture.sequence === sequence)?.[0]
  }

  #capture({ name, value }: NamedValue, { exchange, source }: Supplier, sequence: Sequence): string {
    const known = this.#findCapture(value, sequence)
    if (known !== undefined) return `{${known}}`
    // The supplier may need tokens of its own.
    const request = this.#include(exchange, sequence)
    const chosen = unusedName(
      placeholderNameOf(name),
      (candidate) => this.#captures.has(candidate) || candidate in this.#project.values,
    )
    this.#captures.set(chosen, { value, sequence })
    if (isCredentialName(name)) this.#secrets.push(value)
    request.capture = { ...request.capture, [chosen]: escapeDollars(source) }
    return `{${chosen}}`
  }

  #variable(name: string, value: string): string {
    this.#secrets.push(value)
    return this.#publicVariable(name, value)
  }

  /** A variable for a value that the app may also show, such as the email address of a login. */
  #publicVariable(name: string, value: string): string {
    const all = { ...this.#project.variables, ...this.#variables }
    // Reuse a variable with the same value, but not a database's, whose password may be the same by chance.
    const isSame = (candidate: string): boolean =>
      all[candidate] === value &&
      (candidate in this.#variables ||
        (/pass|pwd|token|key|secret/i.test(candidate) && !databaseVariable.test(candidate)))
    const existing = Object.keys(all).find(isSame)
    const chosen =
      existing ?? unusedName(`APP_${placeholderNameOf(name).toUpperCase()}`, (candidate) => candidate in all)
    if (existing === undefined) this.#variables[chosen] = value
    return `\${${chosen}}`
  }
}

/** Drafts the requests that repeat these changes, in the order in which they must be sent. */
export function draftSetup(recording: Recording, project: Project, changes: readonly Exchange[], write: Exchange) {
  return new Drafter(recording, project, { write, isFresh: false }).draftSetup(changes)
}

export function draftWorkload(recording: Recording, project: Project, choices: Choices): Draft {
  return new Drafter(recording, project, choices).draft()
}
