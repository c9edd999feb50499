// The interface through which a feature adds to the reports.
import type { Journal } from '#schema/journal/journal.ts'
import type { Fact, Fix, Section } from './report-blocks.ts'

export interface SummaryRow extends Fact {
  /** Set if it opens the summary. By default, it follows the results of the rules. */
  readonly isFirst?: true
  /** The ID of the rule whose result it explains. It then follows that result, dimmed, instead of any breakdown. */
  readonly explains?: string
  /** Set if report.html has it in its summary too. */
  readonly isInSummary?: true
  /** Set if it would only distract from the reasons for another verdict. */
  readonly isOnlyForPass?: true
  /** Set if its text follows the title, instead of being a row. */
  readonly isAside?: true
}

export interface FeatureFix extends Fix {
  /** Set if it prevents lost or damaged data. Such fixes are listed before those for outages. */
  readonly isForData?: true
  /** The services that it holds responsible. A report then does not call the cause unknown, and shows their timelines. */
  readonly culprits?: readonly string[]
}

/** A further file in a drill's folder. */
export interface ReportFile {
  readonly name: string
  /** The label of its path in the terminal summary. */
  readonly label: string
  /** Returns undefined if this drill has no such file. */
  render(journal: Journal): string | undefined
}

/**
 * Each function is pure, and is called for every journal. All text is plain; each renderer escapes it.
 * src/report/overview.ts adds the member `overview`, whose types this layer cannot name.
 */
export interface FeatureReport {
  /** For `--verbose`, report.md and report.html. By default, they follow the section "What to change". */
  sections?(journal: Journal): readonly Section[]
  /** For the terminal summary of a drill without cases. */
  rows?(journal: Journal): readonly SummaryRow[]
  /**
   * For the rows "Fix" of the summary and the section "What to change".
   * @param drill the journals of all cases
   */
  fixes?(journal: Journal, drill: readonly Journal[]): readonly FeatureFix[]
  /** Sentences about the ways in which the world is kinder than production. They follow what a PASS has proved. */
  limitsOfPass?(journal: Journal): readonly string[]
  readonly files?: readonly ReportFile[]
}
