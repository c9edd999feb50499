// Classifies the values of a recording by the inputs of the app's pages, which say more than a field's name.
import { selectElements } from '#util/html.ts'
import { memoize } from '#util/memoize.ts'
import { bodyValuesOf, type NamedValue, type Recording, urlPartsOf } from './exchange.ts'

interface Input extends NamedValue {
  readonly isPassword: boolean
}

/** A tag in a script or in JSON has escaped quotes. In a page, a value may simply end in a backslash. */
const unescapeQuotes = (tag: string): string => (/=\\["']/.test(tag) ? tag.replaceAll(/\\(?=["'])/g, '') : tag)

/** Also finds the inputs in the templates of a script, and in JSON. A script may send a value under its input's ID. */
function inputsIn(text: string): readonly Input[] {
  const tags = text.match(/<input\s(?:"[^"]*"|'[^']*'|[^<>"'])*>/gi) ?? []
  return selectElements('input', tags.map(unescapeQuotes).join('')).map(({ attribs }) => ({
    name: attribs['name'] ?? attribs['id'] ?? '',
    value: attribs['value'] ?? '',
    isPassword: attribs['type']?.toLowerCase() === 'password',
  }))
}

export class Inputs {
  static readonly of = memoize((recording: Recording) => new Inputs(recording))
  /** The values that were entered as passwords, under any name. */
  readonly passwords: readonly string[]
  readonly #inputs: readonly Input[]

  private constructor({ exchanges, scripts, typedPasswords }: Recording) {
    const texts = new Set([...exchanges.map(({ response }) => response.body), ...scripts])
    this.#inputs = [...texts].flatMap(inputsIn).filter(({ name }) => name !== '')
    const names = new Set(this.#inputs.filter(({ isPassword }) => isPassword).map(({ name }) => name))
    const sent = exchanges.flatMap((exchange) => [
      ...urlPartsOf(exchange.path).filter(({ isSegment }) => !isSegment),
      ...bodyValuesOf(exchange),
    ])
    const named = sent.filter(({ name }) => names.has(name)).map(({ value }) => value)
    this.passwords = [...new Set([...typedPasswords, ...named])].filter((value) => value !== '')
  }

  /** Undefined if no page had an input with this name. */
  kindOf(name: string): 'password' | 'other' | undefined {
    const alike = this.#inputs.filter((input) => input.name === name)
    if (alike.length === 0) return undefined
    return alike.some(({ isPassword }) => isPassword) ? 'password' : 'other'
  }

  /** Who filled in a field; undefined if no page had its input. */
  authorOf({ name, value }: NamedValue): 'app' | 'user' | undefined {
    const alike = this.#inputs.filter((input) => input.name === name)
    if (alike.length === 0) return undefined
    return alike.some((input) => input.value === value) ? 'app' : 'user'
  }
}
