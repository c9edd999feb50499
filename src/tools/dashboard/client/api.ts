// HTTP client for the dashboard server.

import type { Catalogue, FieldProblem } from '../model/catalogue.ts'
import { authorization } from './token.ts'

export type ActionResult =
  | { readonly done: string }
  | { readonly refused: string; readonly problems: readonly FieldProblem[] }

interface Reply {
  readonly done?: string
  readonly reason?: string
  readonly problems?: readonly FieldProblem[]
}

/** Never rejects: a network error is returned as a refusal. */
export async function sendAction(method: 'POST' | 'DELETE', path: string, body?: unknown): Promise<ActionResult> {
  try {
    const reply = await fetch(path, {
      method,
      headers: { ...authorization(), ...(body === undefined ? {} : { 'content-type': 'application/json' }) },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    })
    const text = await reply.text()
    if (reply.status === 403) return { refused: text.trim(), problems: [] }
    const { done, reason, problems } = JSON.parse(text) as Reply
    return done === undefined ? { refused: reason ?? `status ${reply.status}`, problems: problems ?? [] } : { done }
  } catch (error) {
    return { refused: `the dashboard server did not respond: ${String(error)}`, problems: [] }
  }
}

/** @throws Error if the request fails */
export async function fetchCatalogue(): Promise<Catalogue> {
  const reply = await fetch('/api/catalogue', { headers: authorization() })
  if (!reply.ok) throw new Error(`/api/catalogue: status ${reply.status}`)
  return (await reply.json()) as Catalogue
}
