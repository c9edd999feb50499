// Groups the templates of the services' logs into kinds of line, which are compared with those of a healthy period.
import type { Span } from '#schema/nanoseconds.ts'
import { detailedTemplateOf, templateOf } from '#schema/record/log-template.ts'
import type { LogTemplate, ObservedService } from '#schema/record/service-recovery.ts'
import type { AcceptSettings } from '#schema/topology/accept.ts'
import { memoize } from '#util/memoize.ts'
import { policy } from '../../policy.ts'
import { isErrorLine, messageOfLine } from './error-lines.ts'

export type Burst = LogTemplate['bursts'][number]

export interface LogKind extends LogTemplate {
  readonly key: string
  readonly isError: boolean
}

const words = /[\p{L}_#-]+/gu

export const countLines = (bursts: readonly Burst[]): number => bursts.reduce((sum, [, lines]) => sum + lines, 0)

export function isAccepted({ text }: LogTemplate, accept: AcceptSettings): boolean {
  return accept.errors.some((source) => new RegExp(source).test(text))
}

/** An error is identified by its message, whatever its other fields are. */
function keyOf({ text }: LogTemplate): string {
  return isErrorLine(text) ? `! ${templateOf(messageOfLine(text))}` : detailedTemplateOf(text)
}

/**
 * Gives each template of a log two keys. The loose one lacks the words that the log has only for a moment, because they
 * may be random, like an ID without digits.
 */
const withKeys = memoize((log: readonly LogTemplate[]) => {
  const keyed = log
    .filter(({ bursts }) => bursts.length > 0)
    .map((template) => ({ ...template, exact: keyOf(template) }))
  const spans = new Map<string, Span>()
  for (const { exact, bursts } of keyed)
    for (const word of exact.match(words) ?? []) {
      const { fromMs = Infinity, toMs = -Infinity } = spans.get(word) ?? {}
      spans.set(word, { fromMs: Math.min(fromMs, bursts[0]![0]), toMs: Math.max(toMs, bursts.at(-1)![0]) })
    }
  const isLasting = ({ fromMs, toMs }: Span): boolean => toMs - fromMs > policy.windowMs
  const loosen = (key: string) => key.replaceAll(words, (word) => (isLasting(spans.get(word)!) ? word : '#'))
  return keyed.map((template) => ({ ...template, loose: loosen(template.exact) }))
})

function burstsOf(templates: readonly LogTemplate[]): readonly Burst[] {
  return templates.flatMap(({ bursts }) => bursts).toSorted(([leftMs], [rightMs]) => leftMs - rightMs)
}

/** The kinds of line in a log, in order of first occurrence. */
export function kindsOf(log: readonly LogTemplate[]): readonly LogKind[] {
  return [...Map.groupBy(withKeys(log), ({ loose }) => loose)].map(([key, templates]) => {
    const { text } = templates.at(-1)!
    return { key, text, isError: isErrorLine(text), bursts: burstsOf(templates) }
  })
}

/** Returns a function that finds the lines of a kind in the logs of the services. */
export function searchIn(services: readonly ObservedService[]): (kind: LogKind) => readonly Burst[] {
  const entries = services
    .flatMap((service) => withKeys(templatesOf(service)))
    .flatMap(({ exact, loose, ...template }) => [...new Set([exact, loose])].map((key) => ({ key, ...template })))
  const byKey = Map.groupBy(entries, ({ key }) => key)
  return ({ key }) => burstsOf(byKey.get(key) ?? [])
}

/** Empty if the log could not be read, which the rule `service-recovery` reports. */
export function templatesOf({ log }: ObservedService): readonly LogTemplate[] {
  return log ?? []
}
