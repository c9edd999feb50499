// Finds the passwords in a compose file, a topology or a runbook, and removes them from logs and reports.
import { unescape } from 'node:querystring'
import { stringsIn } from './json-strings.ts'
import { outputMarksIn } from './quoted-output.ts'
import {
  findSecretSpans,
  isPlaceholder,
  isSecretValue,
  looksGenerated,
  secrecyOf,
  type Span,
} from './secret-patterns.ts'

const maxCookiesLength = 4096
const beforeCookieValue = /\bcookie"?: ?["[]*(?:[\w.-]+=[^\s;]*; ?)*[\w.-]+=$/i

const webUrl = /\bhttps?:\/\/([^\s/"']{1,300})(\/[^\s"'?#<>]*)/g
const webhookWord = /hook|alert|notif|heartbeat|healthcheck|slack|discord|teams|(?<![a-z])(ping|push|cron)(?![a-z])/i
const commitOrDigest = /^([a-f\d]{40}|[a-f\d]{64})$/
const uuid = /^[a-f\d]{8}(-[a-f\d]{4}){3}-[a-f\d]{12}$/i
const shortestWebhookToken = 10
const shortestUrlToken = 16
const shortestAverageWord = 3
/**
 * The keys that hold the URLs of a workload's requests. The IDs in their paths refer to the app's data, and are not
 * secrets.
 */
const requestKey = /^(get|head|post|put|patch|delete)$/

/**
 * Whether a path segment of a webhook URL looks like a token. False for words such as `order-created`,
 * `PaymentReceived` or `oauth2callback`.
 */
function isWebhookToken(segment: string): boolean {
  if (segment.length < shortestWebhookToken) return false
  const words = segment.match(/[A-Z]?[a-z]+|[A-Z]+|\d+/g) ?? []
  return uuid.test(segment) || looksGenerated(segment) || segment.length < words.length * shortestAverageWord
}

/**
 * Finds tokens in the paths of URLs. A webhook's URL is a secret, because anyone who knows it can use it. Only its
 * random-looking segments are returned, so that the host stays readable. Other URLs often contain harmless IDs, so
 * their segments count only if the host is external and the segment is long and not a UUID or a digest.
 */
function findUrlTokens(key: string, text: string): readonly string[] {
  if (requestKey.test(key)) return []
  return [...text.matchAll(webUrl)].flatMap(([url, host = '', path = '']) => {
    const isWebhook = webhookWord.test(`${key} ${url}`)
    return path.split('/').filter((segment) => {
      // A segment with any other character, such as `.`, `$` or `{`, is a file name, a variable or a placeholder.
      if (!/^[\w@:=+-]+$/.test(segment)) return false
      if (isWebhook) return isWebhookToken(segment)
      const isPublicId = uuid.test(segment) || commitOrDigest.test(segment)
      return host.includes('.') && segment.length >= shortestUrlToken && looksGenerated(segment) && !isPublicId
    })
  })
}

/** Returns the values of keys and options that are named like secrets, and the secrets within the other values. */
export function findSecrets(settings: unknown): readonly string[] {
  const found: string[] = []
  // An option and its value may be separate items of a command.
  const lists = Map.groupBy(stringsIn(settings), ({ path }) => path.filter((key) => typeof key === 'string').join('.'))
  for (const items of lists.values()) {
    const [key = '', parent = ''] = items[0]!.path.filter((part) => typeof part === 'string').toReversed()
    const texts = items.map(({ text }) => text)
    for (const [index, text] of texts.entries()) {
      if (isSecretValue(key, text) || (secrecyOf(parent) !== 'none' && looksGenerated(text))) found.push(text)
      found.push(...findUrlTokens(key, text))
      // Each list item is one whole argument, so an option's value is taken in full, even if it contains spaces or
      // quotes.
      const next = texts[index + 1]?.startsWith('-') ? undefined : texts[index + 1]
      const [, option = '', value = next] = /^(-[\w.-]+)(?:=((?:(?! -).)*))?$/s.exec(text) ?? []
      if (value !== undefined && isSecretValue(option, value)) found.push(value)
    }
    const line = texts.join(' ')
    for (const [start, end] of findSecretSpans(line)) {
      // Skip cookies with ordinary values, such as `lang=en`, because redacting those would hide ordinary words.
      const isCookie = beforeCookieValue.test(line.slice(Math.max(0, start - maxCookiesLength), start))
      if (!isCookie || isDistinctive(line.slice(start, end))) found.push(line.slice(start, end))
    }
  }
  // Add parts of each secret too. A service may print a token without its `Bearer` prefix or its cookie name, and a
  // shell cuts an unquoted password off at `;`, `&` or `|`.
  const parts = found.flatMap((secret) => [
    secret,
    ...(secret.match(/(?<=^(?:Bearer|Basic|Token) ).+|^[^;&|]{4,}(?=[;&|])/) ?? []).slice(0, 1),
    ...secret
      .split(/^[\w.-]+=|; [\w.-]+=/)
      .slice(1)
      .filter(looksGenerated),
  ])
  const all = new Set(parts.flatMap((part) => [part, unescape(part)]))
  return [...all].filter((secret) => !isPlaceholder(secret) && !/^\p{P}{1,3}$/u.test(secret))
}

/** Whether a secret can be removed wherever it appears, without removing ordinary words, names or numbers. */
export function isDistinctive(secret: string): boolean {
  if (!/\p{L}/u.test(secret)) return /\d{8}/.test(secret)
  if (/^([A-Z]?[a-z]+|[A-Z]+)$/.test(secret)) return secret.length >= 15
  if (/^[A-Z][a-z]+( [a-z]+)+\.?$/.test(secret)) return false
  return secret.length >= (/^[a-z_ -]+$/.test(secret) ? longLength : 6)
}

/**
 * A variable's value of at least this length is treated as a secret, whatever its name. It is also the length of the
 * shortest fragment of a secret that is recognized in text.
 */
const longLength = 12
const filePath = /^(~|\.{1,2}|\/[A-Z]?[a-z_.-]+\d?)(\/[\w .:@/-]*)?$|^[a-z_-]+\/[\w./-]+\.[a-z]{2,6}$/
/** A path segment that mixes digits with both cases, or a long one in which digits and letters alternate. */
const randomSegment = /\/(?=[\w-]*\d)(?=[\w-]*[a-z])(?=[\w-]+[A-Z])[\w-]{8}|\/(?=[\w-]{16})(?:[a-z_-]*\d+[a-z-]){3}/
const secretWord = /(^|[_.-])(pwd?|pass(word|wd|phrase)?|keys?|token|secret|salt|(web)?hook)\d*([_.-]|$)/i
/** A setting about a secret, such as TOKEN_TTL. */
const settingName = /_(file|path|dir|ttl|timeout|expiry|seconds|ms|size|length|prefix|name|type)$/i
const keyFile = /^\/run\/secrets\/|\/.*\.(pem|key|crt|json)$/

export type Variable = readonly [name: string, value: string | null | undefined]

/** Whether a variable's name alone suggests that it holds a secret. */
export function isSensitiveName(name: string): boolean {
  return (
    secrecyOf(name) === 'certain' ||
    secretWord.test(name) ||
    /password|secret|webhook|credential|(^|_)(dsn_|(dsn|auth|creds|login)$)/i.test(name)
  )
}

/** Returns the passwords, and every long value except paths and those that consist of numbers and `publicNames`. */
export function findVariableSecrets(variables: readonly Variable[], publicNames: readonly string[]): readonly string[] {
  const isPublicWord = (word: string): boolean => /^-?[\d.]*$/.test(word) || publicNames.includes(word)
  const isPublic = (value: string): boolean =>
    (filePath.test(value) && !randomSegment.test(value)) ||
    isPublicWord(value) ||
    value.split(/\b[a-z+]+:\/\/|[\s,;:=/'"[\]]/).every(isPublicWord)
  return variables.flatMap(([name, value]) => {
    if (!value || isPlaceholder(value) || /^(PWD|OLDPWD|COMPOSE_(FILE|PROFILES|PROJECT_NAME))$/.test(name)) return []
    const isLogin = /(auth|creds|credentials?|login)$/i.test(name)
    const afterUser = isLogin ? (value.match(/(?<=^[\w.@-]+[:/])[^/].*/) ?? []) : []
    const passwords = [...findSecrets({ [name]: value }), ...afterUser]
    const isSuspect = value.length >= longLength || /password/i.test(name)
    const isNamed = secretWord.test(name) && !settingName.test(name) && !keyFile.test(value)
    return isNamed || (isSuspect && !isPublic(value)) ? [...new Set([...passwords, value])] : passwords
  })
}

/**
 * In a list of secrets, an entry with this prefix is not a secret itself. It flags the secret with the same text as
 * also being a public name, such as that of a service.
 */
const nameMark = '\0'
/** Default passwords that are also ordinary words in URLs, commands and messages. */
const commonWords = new Set(
  `admin app database db default demo dev example guest local localhost mariadb mongo mysql pass password postgres rabbitmq
  redis root secret test user`.split(/\s+/),
)

/**
 * Marks the secrets that equal one of the stack's names, like the password `directus` of the service `directus`. Hiding
 * that name everywhere would make hosts unreadable, and reveal the password to anyone who knows the name.
 */
export function withPublicNames(secrets: readonly string[], names: readonly string[]): readonly string[] {
  return [...secrets, ...secrets.filter((secret) => names.includes(secret)).map((name) => nameMark + name)]
}

/** Whether a word stands where a password would: after its name, an option or a user, or alone on its line. */
function isInPlaceOfPassword(text: string, [start, end]: Span): boolean {
  const before = text.slice(Math.max(0, start - 100), start).replaceAll(/\p{Cc}\[[\d;]*m/gu, '')
  const after = text.slice(end, end + 2)
  if (/(^|\n)$/.test(before) && /^(\r?\n|$)/.test(after)) return true
  if (/(\w:|%3A|(?<![\w-])-[pPaw][\s"',=-]{0,20})$/.test(before) && !/^:\d/.test(after)) return true
  const [, name = ''] = /([\w.-]+)[^\w*/@.]+(?:(?:is|was|of|to|by|value)\W+|\w+\/)?$/.exec(before) ?? []
  return secrecyOf(name) !== 'none' || isSensitiveName(name)
}

export type Redact = (text: string) => string

/**
 * The forms of a secret in JSON. Python and PHP also escape every character outside ASCII, PHP escapes slashes, and Go
 * escapes HTML.
 */
function jsonForms(secret: string): readonly string[] {
  const json = JSON.stringify(secret).slice(1, -1)
  const escape = (units: RegExp): string =>
    json.replaceAll(units, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const ascii = escape(/[^ -~]/g)
  return [json, ascii, ascii.replaceAll('/', String.raw`\/`), escape(/[<>&]/g)]
}

/**
 * The forms of a secret in a URL. Encoders differ in the characters that they keep, in spaces, and in the case of
 * hexadecimal digits.
 */
function urlForms(secret: string): readonly string[] {
  const component = encodeURIComponent(secret)
  const strict = component.replaceAll(/[!'()*]/g, (unit) => `%${unit.charCodeAt(0).toString(16).toUpperCase()}`)
  const field = new URLSearchParams({ '': secret }).toString().slice(1)
  return [component, strict, strict.replaceAll('%2F', '/'), field, encodeURI(secret)]
    .flatMap((form) => [form, form.replaceAll('%20', '+')])
    .flatMap((form) => [form, form.replaceAll(/%../g, (code) => code.toLowerCase())])
}

/**
 * The forms of a secret in base64. Embedded in longer data, a secret can have one of three byte alignments. The first
 * and last characters of each form are dropped where they depend on the neighboring bytes.
 */
function base64Forms(secret: string): readonly string[] {
  const embedded = [0, 1, 2].map((offset) => {
    const bytes = Buffer.from(' '.repeat(offset) + secret)
    return bytes.toString('base64').slice(Math.ceil((offset * 4) / 3), Math.floor((bytes.length * 4) / 3))
  })
  return [Buffer.from(secret).toString('base64'), ...embedded]
    .filter((form) => form.length >= 6)
    .flatMap((form) => [form, form.replaceAll('+', '-').replaceAll('/', '_')])
}

/** The hexadecimal forms of a secret. Node prints a Buffer as bytes with spaces. */
function hexForms(secret: string): readonly string[] {
  const hex = Buffer.from(secret).toString('hex')
  return hex.length < longLength ? [] : [hex, hex.replaceAll(/..(?!$)/g, '$& ')]
}

function formsOf(secret: string): readonly string[] {
  const lines = secret.split(/\s*\n\s*/).filter((line) => line.length >= 4)
  return [
    secret,
    ...lines,
    ...urlForms(secret.toWellFormed()),
    ...jsonForms(secret),
    ...hexForms(secret),
    ...base64Forms(secret),
  ]
}

/**
 * The pattern for a short secret. A password such as `redis` does not match in `redis1` or `my-redis`, but does after
 * `-p` or an escape sequence.
 */
function shortPattern(form: string): string {
  if (!/^([a-z]+|\d+)$/.test(form)) return form.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)
  return String.raw`${form}(?!-?\w)(?<=(?:(?<!\w-?)(?:-[a-z])?|\\\w+|%\w\w|\[[\d;]*m)${form})`
}

function anyOf(forms: readonly string[]): RegExp {
  // Try the longest forms first, because one secret may be a prefix of another.
  const longestFirst = forms.toSorted((left, right) => right.length - left.length)
  return new RegExp(longestFirst.map(shortPattern).join('|') || '(?!)', 'g')
}

function spansOf(pattern: RegExp, text: string): Span[] {
  return [...text.matchAll(pattern)].map(({ 0: match, index }) => [index, index + match.length])
}

function substringsOf(forms: readonly string[], length: number): ReadonlySet<string> {
  const substrings = new Set<string>()
  for (const form of forms)
    for (let end = length; end <= form.length; end += 1) substrings.add(form.slice(end - length, end))
  return substrings
}

/** Finds long forms and their fragments, which remain when a program truncates, wraps or escapes a secret. */
function fragmentFinder(forms: readonly string[]): (text: string) => Span[] {
  const half = longLength / 2
  const [halves, fragments] = [substringsOf(forms, half), substringsOf(forms, longLength)]
  // A secret may contain ordinary words, such as the host in a URL. A matching fragment is therefore redacted only if
  // it looks random, is long, contains a whole secret, or was evidently cut off.
  const isRevealing = (fragment: string, following: string): boolean =>
    /([A-Z]|\d[a-z]).*([A-Z]|\d[a-z])|^.{32}/s.test(fragment) ||
    /^(\.\.\.|…)/.test(following) ||
    forms.some((form) => fragment.includes(form) || (form.startsWith(fragment) && /\w/.test(form[fragment.length]!)))
  return (text) => {
    const spans: Span[] = []
    // Test only every seventh position. Every fragment contains one of these half-length samples, so none is missed.
    for (let sample = 0; sample + half <= text.length; sample += half + 1) {
      if (!halves.has(text.slice(sample, sample + half))) continue
      for (let start = Math.max(0, sample - half); start <= sample; start += 1) {
        if (!fragments.has(text.slice(start, start + longLength))) continue
        const last = spans.at(-1)
        if (last !== undefined && start < last[1]) last[1] = start + longLength
        else spans.push([start, start + longLength])
      }
    }
    return spans.filter(([start, end]) => isRevealing(text.slice(start, end), text.slice(end, end + 3)))
  }
}

/**
 * Replaces the secrets with `***`, also in their URL, JSON, hexadecimal and base64 forms, and those that a pattern recognizes.
 * A secret that is also a name or a common word is replaced only in the place of a password.
 */
export function redactor(secrets: readonly string[]): Redact {
  const stated = secrets.filter((secret) => secret !== '' && !secret.startsWith(nameMark))
  const words = new Set(stated.filter((secret) => commonWords.has(secret) || secrets.includes(nameMark + secret)))
  const forms = [...new Set(stated.flatMap(formsOf)).difference(words)]
  const anyWord = anyOf([...words])
  const findLong = fragmentFinder(forms.filter(({ length }) => length >= longLength))
  const anyShort = anyOf(forms.filter(({ length }) => length < longLength))
  return (text) => {
    const passwords = spansOf(anyWord, text).filter((span) => isInPlaceOfPassword(text, span))
    const spans = [...findLong(text), ...findSecretSpans(text), ...spansOf(anyShort, text), ...passwords]
    let [redacted, position] = ['', 0]
    for (const [start, end] of spans.toSorted(([left], [right]) => left - right)) {
      if (start >= position) redacted += `${text.slice(position, start)}***`
      // Keep any ‹ and › inside the redacted span, because the marks around quoted output must stay balanced.
      redacted += outputMarksIn(text.slice(Math.max(start, position), end))
      position = Math.max(position, end)
    }
    return redacted + text.slice(position)
  }
}
