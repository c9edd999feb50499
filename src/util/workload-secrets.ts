// Finds the secrets in the requests of a workload.
import { placeholder } from '#schema/load/http-template.ts'
import { mapStrings } from './json-strings.ts'
import { findSecrets } from './secrets.ts'

/** The keys of a request that describe its response: `capture: { token: /token }` is only the place of a secret. */
const patternKeys = new Set(['capture', 'id', 'redirect'])
/** Matches `Bearer {token}` or `sid={a}; csrf={b}` once the placeholders have been removed. */
const aroundPlaceholders = /^(\w+ )?([\w.-]+=|; ?)*$/

/** The secrets that a workload states, or received from variables. Its patterns and placeholders are none. */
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
