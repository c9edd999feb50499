type Reviver = (key: string, value: unknown, context?: { readonly source?: string }) => unknown

/** Returns null if the text is missing or is not JSON. */
export function parseJson(text: string | null, reviver?: Reviver): unknown {
  try {
    return text === null ? null : JSON.parse(text, reviver)
  } catch {
    return null
  }
}
