// Finds the secrets in the requests of a workload.
import { placeholder } from '#schema/load/http-template.ts'
import { mapStrings } from './json-strings.ts'
import { findSecrets } from './secrets.ts'

/**
 * The keys of a request that describe its response, and so hold no secrets. `capture: { token: /token }` only says
 * where to find one.
 */
const patternKeys = new Set(['capture', 'id', 'redirect'])
/** Matches `Bearer {token}` or `sid={a}; csrf={b}` once the placeholders have been removed. */
const aroundPlaceholders = /^(\w+ )?([\w.-]+=|; ?)*$/

/**
 * Finds the secrets that are written in a workload, or were substituted from variables. Response patterns and
 * placeholders do not count as secrets.
 */
export function findWorkloadSecrets(workload: unknown): readonly string[] {
  const sent = mapStrings(workload, (text, path) => {
    const [key = ''] = path.slice(path[0] === 'requests' ? 2 : 1).filter((part) => typeof part === 'string')
    return patternKeys.has(key) ? '' : text
  })
  return findSecrets(sent).filter((secret) => {
    const rest = secret.replaceAll(placeholder, '')
    return rest === secret || !aroundPlaceholders.test(rest)
  })
}
