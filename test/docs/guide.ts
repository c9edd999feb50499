// Reads the steps of a guide from its Markdown. "Tested guides" in contributing/writing.md describes the conventions.

export type GuideStep =
  | { readonly kind: 'command'; readonly command: string; readonly output: readonly string[] }
  | { readonly kind: 'file' | 'diff'; readonly path: string; readonly text: string }

interface CodeBlock {
  readonly language: string
  readonly path: string | undefined
  readonly text: string
}

export function codeBlocks(markdown: string): readonly CodeBlock[] {
  return [...markdown.matchAll(/^```(\w+)(?: file=(\S+))?\n([^]*?)^```/gm)].map(([, language, path, text]) => ({
    language: language!,
    path,
    text: text!,
  }))
}

export function stepsOf(markdown: string): readonly GuideStep[] {
  return codeBlocks(markdown).flatMap(({ language, path, text }): GuideStep[] => {
    if (path !== undefined) return [{ kind: language === 'diff' ? 'diff' : 'file', path, text }]
    if (language !== 'console') return []
    return text
      .split(/^\$ /m)
      .slice(1)
      .map((session) => {
        const [command = '', ...output] = session.trimEnd().split('\n')
        return { kind: 'command', command, output }
      })
  })
}

export function exitCodeOf(shown: readonly string[]): number {
  if (shown.some((line) => line.startsWith('FAIL'))) return 1
  return shown.some((line) => line.startsWith('UNKNOWN')) ? 2 : 0
}

const normalize = (line: string): string =>
  line
    .replaceAll(/\b\d[\d.]* m?s\b/g, 'TIME')
    .replaceAll(/\b[1-9]\d* (?:was |were )?lost/g, 'SOME lost')
    .replaceAll(/\s+/g, ' ')
    .trim()

const maxWrappedLines = 4

/** The line alone, and joined with each further line that is indented more, and so may continue it. */
function withContinuations(line: string, index: number, lines: readonly string[]): readonly string[] {
  const candidates = [line]
  for (const next of lines.slice(index + 1, index + maxWrappedLines)) {
    if (next.search(/\S/) <= line.search(/\S/)) break
    candidates.push(`${candidates.at(-1)} ${next}`)
  }
  return candidates
}

/** Returns the shown lines that were not printed, wrapped or not. Times and nonzero losses may differ, and `…` stands for any text. */
export function missingLines(shown: readonly string[], printed: string): readonly string[] {
  const lines = printed.split('\n').flatMap(withContinuations).map(normalize)
  return shown.filter((line) => {
    const parts = normalize(line).split(/ ?… ?/)
    const pattern = new RegExp(`^${parts.map((part) => RegExp.escape(part)).join('.*')}$`)
    return !lines.some((candidate) => pattern.test(candidate))
  })
}

/** @throws Error if `text` lacks the lines that the diff removes */
export function applyDiff(text: string, diff: string): string {
  const side = (sign: string): string =>
    diff
      .split('\n')
      .flatMap((line) => (line.startsWith(sign) ? `${line.slice(1)}\n` : []))
      .join('')
  if (!text.includes(side('-'))) throw new Error(`the file does not contain ${side('-')}`)
  return text.replace(side('-'), () => side('+'))
}
