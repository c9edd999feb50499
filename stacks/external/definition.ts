// Builds the topology and the driver settings of an external system, from a URL or a topology file.
import { resolve } from 'node:path'
import { z } from 'zod'
import { readSourceFile, type SourceFile } from '#harness/plugin.ts'
import { parseDatabaseUrl } from '#protocol/database-url.ts'
import { databaseUrlOf, type DriverSettings } from '#protocol/driver.ts'
import { defaultMaxRate, type ExternalSystem, localArea } from '#protocol/external.ts'
import { type HttpTemplate, splitUrl } from '#protocol/http-template.ts'
import { layoutSchema } from '#protocol/layout.ts'
import { lineOfText } from '#protocol/names.ts'
import { totalRate } from '#protocol/runbook-load.ts'
import { mergeRunbookDefaults, type RunbookDefaults, runbookDefaultsShape } from '#protocol/runbook.ts'
import type { Topology } from '#protocol/topology.ts'
import { loadHostConfig } from '#runtime/config.ts'
import { mapStrings } from '#runtime/json-strings.ts'
import { findSecrets, findVariableSecrets } from '#runtime/secrets.ts'
import { checkOverrides, defaults, expandVariables, parseSettings } from '../compose/definition.ts'
import { httpDriverOf, httpWorkloadSchema } from '../compose/http-workload.ts'
import { displayPath, reject } from '../compose/source-file.ts'

export type ExternalTopology = Topology & Readonly<{ external: ExternalSystem; defaults: RunbookDefaults }>

export interface ExternalDefinition {
  readonly topology: ExternalTopology
  /** Contains passwords. */
  readonly driver: DriverSettings
  readonly secrets: readonly string[]
}

const layout = layoutSchema.parse({ regions: [localArea], areas: { [localArea]: localArea } })
const settingsSchema = z.strictObject({
  'max-rate': z.union([z.int().positive(), totalRate], { error: 'expected a rate such as "50/s"' }).optional(),
  'read-only': z.boolean().optional(),
  environment: lineOfText.optional(),
  ...runbookDefaultsShape,
})
/** Fewer requests per second would not cover the status checks. */
const minMaxRate = 10

function driverOf(url: string, isReadOnly: boolean | undefined): DriverSettings {
  if (!/^https?:/.test(url)) return { kind: 'url', url, isReadOnly }
  if (!URL.canParse(url)) throw new RangeError('the URL is invalid; write it like https://app.example/health')
  return { kind: 'check', tls: { rejectUnauthorized: true }, check: [{ method: 'GET', url, headers: {} }] }
}

function requestsOf(driver: DriverSettings): readonly HttpTemplate[][] {
  if (driver.kind === 'check') return [driver.login ?? [], driver.check]
  return driver.kind === 'http' ? [driver.login ?? [], driver.write, driver.read] : []
}

/**
 * @param target a database URL, an HTTP URL to check, or HTTP templates
 * @throws RangeError whose message does not quote the URL
 */
export function defineExternal(
  target: string | DriverSettings,
  settings: z.infer<typeof settingsSchema>,
): ExternalDefinition {
  const { 'max-rate': maxRate = defaultMaxRate, 'read-only': isReadOnly = false, environment } = settings
  const driver = typeof target === 'string' ? driverOf(target, isReadOnly) : target
  if (maxRate < minMaxRate) throw new RangeError(`max-rate is too low; set it to at least ${minMaxRate}/s`)
  if (isReadOnly && driver.kind === 'http') throw new RangeError('read-only forbids a write request; use "check"')
  const sequences = requestsOf(driver)
  const hosts = new Set(sequences.flat().map((request) => new URL(splitUrl(request.url)[0]).host))
  const url = databaseUrlOf(driver)
  const database = url === undefined ? undefined : parseDatabaseUrl(url)
  for (const { host, port } of database?.hosts ?? []) hosts.add(`${host}:${port}`)
  const external = {
    driver: driver.kind === 'url' ? database!.scheme : driver.kind,
    hosts: [...hosts],
    maxRate,
    // The other half is for random peaks, probes and status checks.
    maxLoad: maxRate / 2 / Math.max(1, ...sequences.map(({ length }) => length)),
    isReadOnly: isReadOnly || driver.kind === 'check',
    environment,
  }
  // `capture: { token: /token }` is only the place of a secret.
  const secrets = findSecrets(mapStrings(driver, (text, path) => (path.includes('capture') ? '' : text)))
  const common = { stack: 'external', ...layout, home: layout.regions[0]! }
  return { topology: { ...common, external, defaults: mergeRunbookDefaults(defaults, settings) }, driver, secrets }
}

/** @throws RunbookInvalid with the file and line of each problem */
export async function loadExternal(path: string, overrides: readonly string[]): Promise<ExternalDefinition> {
  const file = await readSourceFile(displayPath(resolve(path)), overrides)
  const { external: form } = file.data as { readonly external: unknown }
  const isMapping = typeof form === 'object' && form !== null
  if (isMapping && 'command' in form)
    reject(file, ['external'], 'a driver command needs a compose stack. Use a URL or HTTP templates.')
  const target = isMapping ? httpWorkloadSchema({ ...form }) : z.string('expected a URL or HTTP templates')
  const { external, ...settings } = parseSettings(file, settingsSchema.extend({ external: target }))
  const used: Record<string, string> = {}
  const workload = expandVariables(file, { external }, loadHostConfig().environment, used, 'Export it.').external
  // The checks of HTTP templates report their problems under `workload`.
  const describe: SourceFile['describe'] = (problem) =>
    file.describe({ ...problem, path: problem.path.with(0, 'external') })
  try {
    const {
      topology,
      driver,
      secrets: own,
    } = defineExternal(
      typeof workload === 'string'
        ? workload
        : httpDriverOf({ file: { ...file, describe }, workload, requireHost() {} }),
      settings,
    )
    const values = Object.entries(used).filter(([, value]) => !value.includes('://'))
    const secrets = [
      ...own,
      ...findVariableSecrets(
        values,
        topology.external.hosts.flatMap((host) => host.split(':')),
      ),
    ]
    checkOverrides(file, [], secrets)
    return { topology: { ...topology, file: file.path, overrides: file.effectiveOverrides }, driver, secrets }
  } catch (error) {
    if (error instanceof RangeError) reject(file, ['external'], error.message)
    throw error
  }
}
