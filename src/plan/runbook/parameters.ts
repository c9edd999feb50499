// Runbook parameters. `${name}` is substituted in the YAML syntax tree, so validation errors keep their line numbers.
import { type Document, isMap, isPair, isScalar, isSeq, Scalar, visit, type YAMLSeq } from 'yaml'
import { parameterName, runbookFile } from '#schema/runbook/runbook.ts'
import { expansionLimit, maxExpandedLength } from '#schema/values.ts'
import { formatPath, type Path } from '#schema/runbook/runbook-steps.ts'
import { truncate } from '#schema/names.ts'
import type { Problem } from '#schema/problem.ts'
import { parseNodeOrText } from '../files/option-value.ts'
import { otherReadingOf, textOf } from '../files/scalars.ts'

/** Excluding `$` and braces from names keeps matching linear on input with many unclosed `${`. */
const reference = /\$\{([^${}]*)\}/g

interface ParameterDeclaration {
  /** Undefined if the parameter has no valid default. */
  readonly value: Scalar | undefined
  readonly oneOf: readonly Scalar[] | null
}

function readDeclaration(declaration: unknown): ParameterDeclaration {
  const value: unknown = isMap(declaration) ? declaration.get('default', true) : declaration
  const oneOf: unknown = isMap(declaration) ? declaration.get('one-of', true) : null
  return {
    value: isScalar(value) && value.value !== null ? value : undefined,
    oneOf: isSeq(oneOf) ? oneOf.items.filter((item) => isScalar(item)) : null,
  }
}

/** Reads the declarations leniently. The schema reports malformed ones later. */
function declaredIn(document: Document): ReadonlyMap<string, ParameterDeclaration> {
  const block: unknown = document.get('parameters', true)
  const pairs = isMap(block) ? block.items.filter(({ key }) => isScalar(key)) : []
  return new Map(pairs.map(({ key, value }) => [String(key), readDeclaration(value)]))
}

const isAllowed = (value: Scalar, oneOf: readonly Scalar[]): boolean => oneOf.map(textOf).includes(textOf(value))

export function declaredNames(document: Document): readonly string[] {
  return [...declaredIn(document).keys()]
}

/**
 * Applies `--set name=text` to a declared parameter.
 * @throws RangeError if the value has the wrong type or is not in `one-of`
 */
export function setParameter(document: Document, name: string, text: string): void {
  const declared = declaredIn(document).get(name)
  const type = typeof (declared?.value?.value ?? '')
  // A string parameter takes the value verbatim, even if it looks like a number.
  const value = type === 'string' ? new Scalar(text) : parseNodeOrText(text)
  const isPaddedNumber = type === 'number' && typeof otherReadingOf(value) === 'number'
  if (!isScalar(value) || (typeof value.value !== type && !isPaddedNumber))
    throw new RangeError(`expected a ${type} like the default of ${name}, found ${JSON.stringify(text)}`)
  if (declared?.oneOf != null && !isAllowed(value, declared.oneOf))
    throw new RangeError(`expected ${name} to be one of ${declared.oneOf.map(textOf).join(', ')}, found ${text}`)
  const isBlock = isMap(document.getIn(['parameters', name], true))
  document.setIn(isBlock ? ['parameters', name, 'default'] : ['parameters', name], value)
}

export interface SubstitutionResult {
  readonly problems: readonly Problem[]
  /** The original text of each substituted value, by formatted path. */
  readonly templates: ReadonlyMap<string, string>
  /** The formatted paths of values that are unchanged because a parameter is undeclared or has no default. */
  readonly skipped: readonly string[]
}

/** The parameters that caused a problem. @param template the value at its path, before substitution */
export function parametersBehind({ parameter }: Problem, template = ''): readonly string[] {
  return parameter === undefined ? [...template.matchAll(reference)].map(([, name = '']) => name) : [parameter]
}

/** The names referenced as `${name}` outside the `parameters` block. */
export function referencedParameters(document: Document): ReadonlySet<string> {
  const used = new Set<string>()
  visit(document, {
    Pair: (_key, { key }) => (isScalar(key) && key.value === 'parameters' ? visit.SKIP : undefined),
    Scalar: (_key, { value }) => {
      if (typeof value !== 'string') return
      for (const [, name = ''] of value.matchAll(reference)) used.add(name)
    },
  })
  return used
}

/** Reports the first value at which substitution would exceed the size limit; null if there is none. */
export function expansionProblem(document: Document): Problem | null {
  const lengths = new Map(
    [...declaredIn(document)].map(([name, { value }]) => [name, value ? textOf(value).length : 0]),
  )
  const message = `the parameters expand to more than ${expansionLimit}. Shorten them or use them less often.`
  let problem: Problem | null = null
  let total = 0
  visit(document, {
    Scalar(key, { value }, ancestors) {
      if (typeof value !== 'string') return
      for (const [, name = ''] of value.matchAll(reference)) total += lengths.get(name) ?? 0
      if (total > maxExpandedLength) problem ??= { path: pathOf(key, ancestors, new WeakMap()), message }
    },
  })
  return problem
}

/**
 * Substitutes `${name}` in place, everywhere except in the `parameters` block.
 * @param before names that were referenced before `--set` was applied, which must not be reported as unused
 */
export function substituteParameters(document: Document, before: ReadonlySet<string>): SubstitutionResult {
  const declared = declaredIn(document)
  const problems: Problem[] = []
  const templates = new Map<string, string>()
  const used = new Set(before)
  const skipped: string[] = []
  const places: ItemIndexes = new WeakMap()
  visit(document, {
    Scalar(key, node, ancestors) {
      if (key === 'key' || typeof node.value !== 'string' || !node.value.includes('${')) return
      const path = pathOf(key, ancestors, places)
      if (path[0] === 'parameters') return
      const template = node.value
      templates.set(formatPath(path), template)
      problems.push(...fill(node, path, declared, used))
      if ([...template.matchAll(reference)].some(([, name = '']) => declared.get(name)?.value === undefined))
        skipped.push(formatPath(path))
    },
  })
  for (const [name, { value, oneOf }] of declared) {
    const path = ['parameters', name]
    if (Object.hasOwn(runbookFile.shape, name))
      problems.push({ path, message: `${name} is a top-level runbook key. Rename the parameter.`, atKey: true })
    else if (parameterName.test(name) && !used.has(name))
      problems.push({
        path,
        message: `this parameter is never used. Refer to it as \${${name}}, or remove it.`,
        atKey: true,
      })
    if (oneOf !== null && value !== undefined && !isAllowed(value, oneOf))
      problems.push({
        path: [...path, 'default'],
        expected: `expected one of ${oneOf.map(textOf).join(', ')}`,
        found: JSON.stringify(value),
      })
    // Reports list the parameters, and must show 1.10 as it was written.
    for (const scalar of [value ?? [], oneOf ?? []].flat())
      if (textOf(scalar) !== String(scalar.value)) scalar.value = textOf(scalar)
  }
  return { problems, templates, skipped }
}

function fill(
  node: Scalar,
  path: Path,
  declared: ReadonlyMap<string, ParameterDeclaration>,
  used: Set<string>,
): readonly Problem[] {
  const text = String(node.value)
  const names = [...text.matchAll(reference)].map((match) => match[1]!)
  const unknown = names.filter((name) => !declared.has(name))
  for (const name of names) used.add(name)
  if (unknown.length > 0 || names.length < text.split('${').length - 1)
    return [
      {
        path,
        expected: `expected a declared parameter (${truncate([...declared.keys()].join(', ')) || 'none is declared'})`,
        found: truncate(unknown.length > 0 ? unknown.map((name) => `\${${name}}`).join(', ') : JSON.stringify(text)),
      },
    ]
  const values = names.flatMap((name) => declared.get(name)?.value ?? [])
  const [only] = values
  if (only === undefined || values.length < names.length) return []
  if (text === `\${${names[0]}}`) Object.assign(node, { value: only.value, source: textOf(only) })
  else node.value = text.replaceAll(reference, () => textOf(values.shift()!))
  return []
}

/** Caches the index of each list item, to avoid quadratic searches. */
type ItemIndexes = WeakMap<YAMLSeq, ReadonlyMap<unknown, number>>

function pathOf(key: number | 'key' | 'value' | null, ancestors: readonly unknown[], places: ItemIndexes): Path {
  return ancestors.flatMap((ancestor, index): Path => {
    // A key that was added after parsing, such as `topology` from a `stacks` block, is a plain string.
    if (isPair(ancestor) && typeof ancestor.key === 'string') return [ancestor.key]
    if (isPair(ancestor)) return [isScalar(ancestor.key) ? String(ancestor.key.value) : '?']
    if (!isSeq(ancestor)) return []
    const next = ancestors[index + 1]
    if (next === undefined) return [Number(key)]
    const known = places.get(ancestor) ?? new Map(ancestor.items.map((item, at) => [item, at] as const))
    places.set(ancestor, known)
    return [known.get(next) ?? 0]
  })
}
