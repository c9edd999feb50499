// Renders junit.xml, with one suite per drill and one test case for each of the drill's cases. A drill without cases
// gets a test case for each rule that applies (also per incident), and for each skipped step.
import { featureReports } from '#extensions/registry.ts'
import { type CaseResult, type Journal, listedCases } from '#schema/journal/journal.ts'
import type { RuleResult } from '#schema/journal/rules.ts'
import { plainScreen } from '#world/host/terminal.ts'
import { caseJournals, describeCase, wasLeftOut } from '../content/cases.ts'
import { resultLines } from '../content/consistency.ts'
import { fixFacts } from '../content/fixes.ts'
import { describeContainerExits } from '../content/measurement-warnings.ts'
import { renderRows } from '../content/rows.ts'
import { checksOf, findingsOf, objectivesOf, separatePartsOf } from '../content/rules.ts'
import { forSummary, journalForSummary, type SummaryOptions } from '../terminal/summary-options.ts'
import { weaknessesOf } from '../overview.ts'

interface Case {
  readonly name: string
  readonly outcome: 'passed' | 'failed' | 'unknown' | 'skipped'
  readonly message: string
  readonly durationMs?: number | undefined
}

/** Test cases of one drill, which may have been rejected before it ran. */
export interface Suite {
  readonly name: string
  readonly className: string
  readonly startedAt: string
  readonly durationMs: number
  readonly cases: readonly Case[]
  readonly output?: readonly string[]
}

/** @param changed warnings about files that were modified after the drill */
export function renderJunit(journal: Journal, changed: readonly string[] = [], options: SummaryOptions = {}): string {
  const suite = suiteOf(journal, options)
  const cases = changed.map((message): Case => ({ name: 'file integrity', outcome: 'unknown', message }))
  return renderSuites([{ ...suite, cases: [...suite.cases, ...cases] }])
}

// JUnit has no warnings. CI systems show a skipped case without failing the build.
const outcomes = {
  pass: 'passed',
  fail: 'failed',
  unknown: 'unknown',
  warning: 'skipped',
  'not-applicable': 'skipped',
} as const

function casesOf(result: RuleResult): readonly Case[] {
  const { id, kind, target } = result
  const caseOf = (name: string, { status, reason }: Pick<RuleResult, 'status' | 'reason'>): Case => ({
    name,
    outcome: outcomes[status],
    message: target === undefined ? reason : `${target}; ${reason}`,
  })
  const name = `${kind} ${id}`
  return [caseOf(name, result), ...separatePartsOf(result).map((part) => caseOf(`${name}: ${part.subject}`, part))]
}

function testCaseOf(result: CaseResult): Case {
  const { name, status, journal } = result
  const outcome = wasLeftOut(status) ? 'skipped' : outcomes[status]
  return { name, outcome, message: describeCase(result), durationMs: journal?.durationMs }
}

function weaknessCases(journal: Journal): readonly Case[] {
  return weaknessesOf(journal).map(({ cases, summary, fix }, index) => ({
    name: `weakness ${index + 1}: ${cases.join(', ')}`,
    outcome: outcomes.warning,
    message: [summary, fix].join(' ').trim(),
  }))
}

function ruleCasesOf(journal: Journal): readonly Case[] {
  return [
    ...[...objectivesOf(journal), ...checksOf(journal), ...findingsOf(journal)].flatMap(casesOf),
    ...journal.steps.flatMap(({ at, title, skipped }): Case[] =>
      skipped === undefined ? [] : [{ name: `${at}: ${title}`, outcome: 'skipped', message: skipped }],
    ),
  ]
}

function outputOf(journal: Journal): readonly string[] {
  const exits = describeContainerExits(journal).flatMap(({ text, lines }) => [
    text,
    ...lines.map((line) => `| ${line}`),
  ])
  const opening = featureReports()
    .flatMap((report) => report.rows?.(journal) ?? [])
    .filter(({ isFirst }) => isFirst)
  return [...opening.map(({ label, text }) => `${label}: ${text}`), ...exits, ...resultLines(journal)]
}

export function suiteOf(whole: Journal, options: SummaryOptions): Suite {
  const journal = journalForSummary(whole, options)
  const journals = caseJournals(journal)
  const listed = listedCases(journal)
  const cases = listed
    ? [...listed.map(testCaseOf), ...weaknessCases(journal), ...findingsOf(journal).flatMap(casesOf)]
    : ruleCasesOf(journal)
  return {
    name: journal.drill,
    className: journal.runbook,
    startedAt: journals[0]!.startedAt,
    durationMs: journals.reduce((sum, { durationMs }) => sum + durationMs, 0),
    cases,
    output: [...journals.flatMap(outputOf), ...renderRows(fixFacts(journal), plainScreen)],
  }
}

/** The suite of a drill that produced no journal. */
export function errorSuite(
  name: string,
  error: string,
  options: SummaryOptions,
  startedAt = new Date().toISOString(),
  durationMs = 0,
): Suite {
  const message = forSummary(error, options, "see firedrill's output")
  return {
    name,
    className: name,
    startedAt,
    durationMs,
    cases: [{ name: 'the drill ran', outcome: 'unknown', message }],
  }
}

/** Characters that XML forbids become U+FFFD. */
function escapeXml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
    .replace(/[^\t\n\r\u{20}-\u{D7FF}\u{E000}-\u{FFFD}\u{10000}-\u{10FFFF}]/gu, '\u{FFFD}')
}

function countsOf(suites: readonly Suite[]): string {
  const cases = suites.flatMap((suite) => suite.cases)
  const failed = cases.filter((testCase) => testCase.outcome === 'failed').length
  const unknown = cases.filter((testCase) => testCase.outcome === 'unknown').length
  const seconds = suites.reduce((sum, suite) => sum + suite.durationMs, 0) / 1000
  return `tests="${cases.length}" failures="${failed}" errors="${unknown}" time="${seconds.toFixed(3)}"`
}

function suiteLines(suite: Suite): readonly string[] {
  const lines = suite.cases.map((testCase) => {
    const time = testCase.durationMs === undefined ? '' : ` time="${(testCase.durationMs / 1000).toFixed(3)}"`
    const open = `    <testcase classname="${escapeXml(suite.className)}" name="${escapeXml(testCase.name)}"${time}`
    if (testCase.outcome === 'passed') return `${open}/>`
    // Report an unknown result as a JUnit error, to distinguish it from a failure.
    const element = { failed: 'failure', unknown: 'error', skipped: 'skipped' }[testCase.outcome]
    return `${open}><${element} message="${escapeXml(testCase.message)}"/></testcase>`
  })
  if (suite.output?.length) lines.push(`    <system-out>${suite.output.map(escapeXml).join('\n')}</system-out>`)
  const attributes = `name="${escapeXml(suite.name)}" ${countsOf([suite])} timestamp="${escapeXml(suite.startedAt)}"`
  return [`  <testsuite ${attributes}>`, ...lines, '  </testsuite>']
}

export function renderSuites(suites: readonly Suite[]): string {
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${countsOf(suites)}>`,
    ...suites.flatMap(suiteLines),
    '</testsuites>',
    '',
  ].join('\n')
}
