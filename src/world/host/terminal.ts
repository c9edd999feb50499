// The width and colors of a terminal, and the rows that are written for it.
import { styleText } from 'node:util'
import { wrapLine } from '#util/text-table.ts'

export interface Screen {
  /** Infinite for a file or a pipe, whose lines stay whole for grep. */
  readonly columns: number
  readonly hasColor: boolean
}

export const plainScreen: Screen = { columns: Infinity, hasColor: false }

/** Node's `styleText` applies NO_COLOR, FORCE_COLOR and TERM. */
export function screenOf(stream: NodeJS.WriteStream): Screen {
  return { columns: (stream.isTTY && stream.columns) || Infinity, hasColor: styleText('red', '', { stream }) !== '' }
}

export type Style = Parameters<typeof styleText>[0]

/** Untrusted text must be sanitized first, which would escape the colors afterwards. */
export function paint({ hasColor }: Screen, style: Style, text: string): string {
  return hasColor && text !== '' ? styleText(style, text, { validateStream: false }) : text
}

/** Formats a sanitized message or error. The output that it quotes on further lines is not wrapped. */
export function formatMessage(screen: Screen, style: Style, message: string): string {
  return `${paint(screen, style, 'firedrill:')} ${message}`
    .split('\n')
    .flatMap((line) => (line.startsWith(' ') ? line : wrapLine(line, screen.columns, 2)))
    .join('\n')
}
