// Identifies the library through which a service uses a store.
import type { ClientLibraries, ClientLibrary } from '#schema/client-library.ts'

export interface Signs {
  readonly attributes: readonly string[]
  readonly errors: readonly string[]
  readonly packages: readonly string[]
}

/** A library, followed by those below it, such as an ORM, its pool and its driver. */
export type Layers = readonly ClientLibrary[]

const matches = (patterns: readonly string[], lines: readonly string[]): boolean =>
  patterns.map((source) => new RegExp(source)).some((pattern) => lines.some((line) => pattern.test(line)))

/** Names are normalized as in PEP 503. The path of a Go package starts with that of its module. */
export function includesPackage(installed: readonly string[], wanted: string): boolean {
  const normalize = (name: string): string => `${name.toLowerCase().replaceAll('_', '-')}/`
  return installed.some((name) => normalize(name).startsWith(normalize(wanted)))
}

/** Keeps the candidates that satisfy the condition, unless none does. */
function prefer(candidates: readonly Layers[], condition: (layers: Layers) => boolean): readonly Layers[] {
  return candidates.some(condition) ? candidates.filter(condition) : candidates
}

/**
 * An attribute or an error shows that a library is used, and a package only that it is installed.
 * @param database such as `postgres`
 * @returns several entries if the signs are ambiguous, and none if no library fits
 */
export function recognizeLibrary(libraries: ClientLibraries, database: string, signs: Signs): readonly Layers[] {
  const isUsed = ({ recognize }: ClientLibrary): boolean =>
    matches(recognize.attributes, signs.attributes) || matches(recognize.errors, signs.errors)
  const isInstalled = ({ recognize }: ClientLibrary): boolean =>
    recognize.packages.some((name) => includesPackage(signs.packages, name))
  const present = Object.values(libraries).filter(
    (library) => library.databases.includes(database) && (isUsed(library) || isInstalled(library)),
  )
  const layersOf = (top: ClientLibrary): Layers => {
    const layers = new Set([top])
    for (const { wraps } of layers)
      for (const lower of wraps.flatMap((id) => libraries[id] ?? [])) if (present.includes(lower)) layers.add(lower)
    return [...layers]
  }
  const chooseAmong = (candidates: readonly ClientLibrary[]): readonly Layers[] => {
    const stacks = candidates.map((top) => layersOf(top).filter((library) => candidates.includes(library)))
    const outermost = prefer(stacks, ([top]) => stacks.every((other) => !other.includes(top!, 1)))
    const withUsedLayer = prefer(outermost, (layers) => layers.some(isUsed))
    const likeliest = prefer(withUsedLayer, ([top]) => isUsed(top!))
    // The app may bypass a wrapper that is only installed.
    const unconfirmed = likeliest.filter(([top]) => !isUsed(top!))
    return [...likeliest, ...unconfirmed.flatMap((layers) => chooseAmong(layers.slice(1)))]
  }
  return chooseAmong(present)
}
