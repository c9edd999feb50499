import assert from 'node:assert/strict'
import { test } from 'node:test'
import { advanceToEffect, type HeldMessage } from './effect-message.ts'

interface Worker {
  /** The shapes that each connection sends in a loop. */
  readonly loops: readonly (readonly string[])[]
  /** The number of steps and pauses after which the shape `effect` shows. */
  readonly delay?: number
  /** Another service produces an effect in every step. */
  readonly hasRival?: boolean
}

async function shapesAtKill({ loops, delay = 0, hasRival = false }: Worker): Promise<readonly string[]> {
  const positions = loops.map(() => 0)
  const effectTimes: number[] = []
  let now = 0
  const next = (port: number): HeldMessage => ({ pod: 'worker', port, shape: loops[port]![positions[port]!]! })
  function send(port: number): void {
    if (next(port).shape === 'effect') effectTimes.push(now + delay)
    positions[port] = (positions[port]! + 1) % loops[port]!.length
  }
  const messages = await advanceToEffect({
    async step(passed, shapes = []) {
      now += 1
      if (hasRival) effectTimes.push(now)
      for (const { port } of passed) {
        send(port)
        for (let sent = 0; sent < 100 && shapes.includes(next(port).shape); sent += 1) send(port)
      }
      return { passed, held: loops.map((_loop, port) => next(port)) }
    },
    countEffects: async () => effectTimes.filter((time) => time <= now).length,
    async settle() {
      now += 1
      if (hasRival) effectTimes.push(now)
    },
    isOver: () => now > 50,
  })
  return messages.map(({ shape }) => shape)
}

const job = ['claim', 'effect', 'acknowledge']

const found: readonly (readonly [string, Worker])[] = [
  ['one job at a time', { loops: [job] }],
  ['a heartbeat beside each message', { loops: [['heartbeat'], job] }],
  ['threads at different points of their jobs', { loops: [job, ['acknowledge', 'claim', 'effect']] }],
  ['a batch in one transaction', { loops: [['claim', ...Array.from({ length: 200 }, () => 'insert'), 'effect']] }],
]
for (const [title, worker] of found)
  void test(`stops before the effect: ${title}`, async () =>
    assert.deepEqual(new Set(await shapesAtKill(worker)), new Set(['effect'])))

const unproven: readonly (readonly [string, Worker])[] = [
  ['no message has an effect', { loops: [['poll']] }],
  ['the effect appears only with the next message', { loops: [job], delay: 1 }],
  ['another service produces the effects', { loops: [['poll']], hasRival: true }],
]
for (const [title, worker] of unproven)
  void test(`proves nothing: ${title}`, async () => assert.deepEqual(await shapesAtKill(worker), []))
