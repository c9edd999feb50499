// Hands requests to another region's gate: a write to the region that is or is about to become the write region; a read to one that can
// answer.
import { setTimeout } from 'node:timers/promises'
import { request } from 'undici'
import { z } from 'zod'
import { errorReply, misdirected, orderReply } from '#protocol/order.ts'
import { keptConnections } from '#runtime/http.ts'
import type { HandedOver } from './core/gate-commands.ts'
import { type Page, pageOf, type Write } from './region-app.ts'

/** Asks the gate to keep a write for so many ms until its region is ready for writes. */
export const holdHeader = 'x-firedrill-hold-ms'
/** A read with it is answered from here, or not at all. */
export const forwardedHeader = 'x-firedrill-forwarded'
/** Above the round trip between regions and what looking takes: who is silent for so long may hang. */
const nextAfterMs = 200

const answerBody = z.union([orderReply, errorReply])
const dispatcher = keptConnections(256)

/** It is not there, or its user is not: a standby that is behind may be wrong about both. */
export function isAbsent({ status }: Page): boolean {
  return status === 404 || status === misdirected
}

/** Gives a write to another region's gate, which keeps it for `holdMs` until it may write. An answer after `deadlineMs` is lost. */
export async function handOver(
  authority: string,
  { method, path, headers, body }: Write,
  holdMs: number,
  deadlineMs: number,
): Promise<HandedOver> {
  try {
    const response = await request(`http://${authority}${path}`, {
      dispatcher,
      method,
      headers: { ...headers, [holdHeader]: String(Math.ceil(holdMs)) },
      body,
      signal: AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now()))),
    })
    const status = response.statusCode
    const answered = answerBody.parse(await response.body.json())
    const isRefused = status === 503 && 'outcome' in answered && answered.outcome === 'failed'
    return isRefused ? { kind: 'refused' } : { kind: 'answered', answer: { status, body: answered } }
  } catch {
    return { kind: 'lost' }
  }
}

/**
 * Asks the gates in their order, each as soon as the one before has nothing or keeps silent: a standby may not have the page yet,
 * and a region behind a cut link answers nobody.
 * @returns the first one's refusal if nobody has it who answered; null if nobody answered by `deadlineMs`
 */
export async function forwardRead(
  authorities: readonly string[],
  path: string,
  deadlineMs: number,
): Promise<Page | null> {
  const found = new AbortController()
  const leftMs = Math.max(1, Math.ceil(deadlineMs - performance.now()))
  const signal = AbortSignal.any([found.signal, AbortSignal.timeout(leftMs)])
  const answers: Promise<Page | null>[] = []
  for (const [index, authority] of authorities.entries()) {
    const turn = index === 0 ? null : Promise.race([answers[index - 1], silence(index * nextAfterMs, signal)])
    answers.push(lookAt(authority, path, turn, signal))
  }
  try {
    return await firstFound(answers)
  } finally {
    found.abort()
  }
}

/** @returns null if it gives no answer */
async function lookAt(
  authority: string,
  path: string,
  turn: Promise<unknown> | null,
  signal: AbortSignal,
): Promise<Page | null> {
  await turn
  if (signal.aborted) return null
  try {
    const headers = { [forwardedHeader]: '1' }
    const response = await request(`http://${authority}${path}`, { dispatcher, headers, signal })
    if (response.statusCode < 500)
      return pageOf(response.statusCode, response.headers, Buffer.from(await response.body.bytes()))
    await response.body.dump()
    return null
  } catch {
    return null
  }
}

/** The first that has it; if none does, one that answered. */
function firstFound(answers: readonly Promise<Page | null>[]): Promise<Page | null> {
  return new Promise((resolve) => {
    const all = answers.map(async (each) => {
      const page = await each
      if (page !== null && !isAbsent(page)) resolve(page)
      return page
    })
    void Promise.all(all).then((pages) => resolve(pages.find((each) => each !== null) ?? null))
  })
}

function silence(ms: number, signal: AbortSignal): Promise<void> {
  return setTimeout(ms, undefined, { signal }).catch(() => undefined)
}
