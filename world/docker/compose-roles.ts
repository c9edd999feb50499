// Checks the `failover_role` label of every resource in a compose file, without Docker. Like compose, it interpolates
// variables after parsing.
import {
  type Alias,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  visit,
  type Document,
  type LineCounter,
  type Node,
  type Pair,
  type YAMLMap,
} from 'yaml'
import { isRegion, type Layout } from '#protocol/layout.ts'
import type { Region } from '#protocol/sites.ts'
import { loadWorldConfig } from '#runtime/config.ts'
import { EnvironmentError } from '../host/environment-error.ts'
import {
  type RoleLayout,
  configuredRole,
  checkRoleLabel,
  roleLabel,
  type Resource,
  type RoleFinding,
} from '../failover-roles.ts'

/** A parsed compose file. */
export interface ComposeText {
  /** File name to show in findings. */
  readonly file: string
  readonly document: Document
  readonly lineCounter: LineCounter
}

export interface FileFinding extends RoleFinding {
  /** `docker-compose.yml:117:20` */
  readonly where: string
  readonly resource: Resource
}

type Aliases = ReadonlyMap<Alias, Node>
type Variables = Readonly<Record<string, string>>

interface Labelled {
  readonly kind: Resource['kind']
  readonly name: string
  /** Position of the resource in the source text. */
  readonly offset: number
  readonly labels: Labels
  /** FIREDRILL_HOME in a service's environment, before interpolation. */
  readonly home: string | null
}

type Labels = ReadonlyMap<string, { readonly value: string; readonly offset: number }>

const sections = { services: 'service', networks: 'network', volumes: 'volume' } as const
const homeVariable = 'FIREDRILL_HOME'

/** Reads the default layout from the file's environment variables. @throws EnvironmentError if it is invalid */
export function parseComposeLayout(file: string, text: string): Layout {
  const stated = /\b(FIREDRILL_(?:REGIONS|AREAS|WITNESS))['"]?[:=] *['"]?(?:\$\{\w+:?-)?([a-z0-9,:]+)/g
  try {
    return loadWorldConfig(
      Object.fromEntries([...text.matchAll(stated)].map(([, name = '', value = '']) => [name, value])),
    )
  } catch (error) {
    throw new EnvironmentError(`${file}: ${(error as Error).message}`, { cause: error })
  }
}

/**
 * Finds resources whose role is missing, unknown or inconsistent. Tries every region as the home region, to catch roles
 * that are correct for only one.
 * @throws EnvironmentError if the document is not a compose file
 */
export function checkComposeRoles(
  layout: Layout,
  { file, document, lineCounter }: ComposeText,
): { readonly resources: number; readonly findings: readonly FileFinding[] } {
  const placeOf = (offset: number): string => {
    const { line, col } = lineCounter.linePos(offset)
    return `${file}:${line}:${col}`
  }
  const resources = labelledResources(document)
  if (resources.length === 0)
    throw new EnvironmentError(`${file}:1:1: not a compose file: it defines no services, networks or volumes`)
  const fileHome = resources.find(({ home }) => home !== null)?.home ?? null
  const findings = resources.flatMap((each) => {
    // Networks and volumes have no environment, so use the home region of the services.
    const stated = { ...each, home: each.home ?? fileHome }
    const found = layout.regions.map((home) => checkResource(stated, { ...layout, home })).find((one) => one !== null)
    const role = each.labels.get(roleLabel)
    return found == null ? [] : [{ ...found, where: placeOf(role?.offset ?? each.offset) }]
  })
  return { resources: resources.length, findings }
}

function checkResource(each: Labelled, design: RoleLayout): Omit<FileFinding, 'where'> | null {
  const variables = variablesFor(design)
  const value = (label: string): string | null => {
    const found = each.labels.get(label)
    return found === undefined ? null : interpolate(found.value, variables)
  }
  const resource: Resource = {
    kind: each.kind,
    name: each.name,
    service: value('firedrill.service'),
    site: value('firedrill.site'),
    role: value(roleLabel),
  }
  const finding = checkRoleLabel(resource, { ...design, home: homeOf(design, each, variables) })
  return finding === null ? null : { ...finding, resource }
}

/** The role-related variables that `up` passes to compose. */
function variablesFor({ regions, home }: RoleLayout): Variables {
  const roles = regions.map((each) => [`FIREDRILL_ROLE_${each.toUpperCase()}`, configuredRole(each, home)] as const)
  return { [homeVariable]: home, ...Object.fromEntries(roles) }
}

/** Defaults to the first region. */
function homeOf(layout: Layout, { home: stated }: Labelled, variables: Variables): Region {
  const home = stated === null ? '' : interpolate(stated, variables)
  return isRegion(layout, home) ? home : layout.regions[0]!
}

function interpolate(text: string, variables: Variables): string {
  return text.replaceAll(
    /\$\{(\w+)(?::?-([^}]*))?\}|\$(\w+)/g,
    (_, braced: string | undefined, otherwise: string | undefined, bare: string | undefined) =>
      variables[braced ?? bare ?? ''] ?? otherwise ?? '',
  )
}

function labelledResources(document: Document): readonly Labelled[] {
  const found: Labelled[] = []
  const aliases = aliasesOf(document)
  for (const [section, kind] of Object.entries(sections)) {
    const map = mapOf(document.get(section, true), aliases)
    for (const pair of map?.items ?? []) {
      const body = mapOf(pair.value, aliases)
      // External resources are labelled by their creator.
      const isExternal = scalarOf(body === null ? undefined : find(body, 'external', aliases)?.value) === 'true'
      if (isExternal) continue
      found.push({
        kind,
        name: scalarOf(pair.key) ?? '',
        offset: offsetOf(pair.key),
        labels: entriesOf(body, 'labels', aliases),
        home: entriesOf(body, 'environment', aliases).get(homeVariable)?.value ?? null,
      })
    }
  }
  return found
}

/** `labels` or `environment`: a mapping with merges, or a list of `name=value`. */
function entriesOf(body: YAMLMap | null, key: string, aliases: Aliases): Labels {
  const entries = new Map<string, { value: string; offset: number }>()
  const node = resolved(body === null ? undefined : find(body, key, aliases)?.value, aliases)
  if (isSeq(node))
    for (const item of node.items) {
      const [name = '', ...rest] = (scalarOf(item) ?? '').split('=')
      entries.set(name, { value: rest.join('='), offset: offsetOf(item) })
    }
  if (isMap(node))
    for (const name of [homeVariable, roleLabel, 'firedrill.service', 'firedrill.site']) {
      const pair = find(node, name, aliases)
      if (pair !== undefined)
        entries.set(name, { value: scalarOf(resolved(pair.value, aliases)) ?? '', offset: offsetOf(pair.value) })
    }
  return entries
}

/** Finds a key in a mapping, following YAML merge keys. */
function find(map: YAMLMap, key: string, aliases: Aliases): Pair | undefined {
  const own = map.items.find((pair) => scalarOf(pair.key) === key)
  if (own !== undefined) return own
  const merges = map.items.filter((pair) => scalarOf(pair.key) === '<<').map((pair) => resolved(pair.value, aliases))
  for (const merged of merges.flatMap((each) => (isSeq(each) ? each.items : [each]))) {
    const other = mapOf(merged, aliases)
    const inherited = other === null ? undefined : find(other, key, aliases)
    if (inherited !== undefined) return inherited
  }
  return undefined
}

/** Resolves all aliases in one pass. The library's `resolve` walks the whole document for each alias. */
function aliasesOf(document: Document): Aliases {
  const anchors = new Map<string, Node>()
  const aliases = new Map<Alias, Node>()
  visit(document, (_key, node) => {
    const anchored = isAlias(node) ? anchors.get(node.source) : undefined
    if (isAlias(node) && anchored !== undefined) aliases.set(node, anchored)
    else if (isNode(node) && !isAlias(node) && node.anchor !== undefined) anchors.set(node.anchor, node)
  })
  return aliases
}

function resolved(node: unknown, aliases: Aliases): unknown {
  return isAlias(node) ? aliases.get(node) : node
}

function mapOf(node: unknown, aliases: Aliases): YAMLMap | null {
  const found = resolved(node, aliases)
  return isMap(found) ? found : null
}

function scalarOf(node: unknown): string | null {
  const value: unknown = isScalar(node) ? node.value : null
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? String(value) : null
}

function offsetOf(node: unknown): number {
  return (node as { readonly range?: readonly number[] | null } | null)?.range?.[0] ?? 0
}
