// The workloads in which all areas update the same keys. Every write is recognizable in the result of a read.
import type { Layout } from '#schema/topology/layout.ts'
import type { Area } from '#schema/topology/sites.ts'
import { accountCount, amountBase, type ReadType, type SharedInvocation } from '#schema/load/workload.ts'
import { createRandom, type Random } from '#util/random.ts'
import { createKeyRotation, type KeyPlan, type WriteSlot } from './key-rotation.ts'
import type { Workload } from './workload.ts'

type Context = [plan: KeyPlan, area: Area, layout: Layout]

const removeFraction = 0.3
const rememberedElements = 16

function createShared(
  context: Context,
  type: ReadType,
  write: (nextSlot: () => WriteSlot, random: Random) => SharedInvocation,
): Workload {
  const rotation = createKeyRotation(...context)
  return {
    generate({ kind, offsetNs, pick }) {
      const atMs = Number(offsetNs) / 1e6
      const random = createRandom(Math.floor(pick * 2 ** 53), 0)
      if (kind === 'read') return { kind, type, key: rotation.forRead(atMs, random) }
      return write(() => rotation.forWrite(atMs, random), random)
    },
  }
}

export function createRegisterWorkload(...context: Context): Workload {
  return createShared(context, 'get', (nextSlot) => {
    const { key, serial } = nextSlot()
    return { kind: 'write', type: 'put', key, value: serial }
  })
}

export function createCounterWorkload(...context: Context): Workload {
  return createShared(context, 'count', (nextSlot) => {
    const { key, slot } = nextSlot()
    return { kind: 'write', type: 'increment', key, value: amountBase ** slot }
  })
}

export function createBankWorkload(...context: Context): Workload {
  return createShared(context, 'balances', (nextSlot, random) => {
    const { key, slot } = nextSlot()
    const from = Math.floor(random() * accountCount)
    const to = (from + 1 + Math.floor(random() * (accountCount - 1))) % accountCount
    return { kind: 'write', type: 'transfer', key, value: { from, to, amount: amountBase ** slot } }
  })
}

/** Removes elements that this area has recently inserted or read. An element is never inserted twice. */
export function createOrSetWorkload(...context: Context): Workload {
  let observed: readonly { readonly key: string; readonly value: number }[] = []
  return {
    ...createShared(context, 'members', (nextSlot, random) => {
      const target = random() < removeFraction ? observed[Math.floor(random() * observed.length)] : undefined
      if (target === undefined) {
        const { key, serial } = nextSlot()
        return { kind: 'write', type: 'insert', key, value: serial }
      }
      observed = observed.filter(({ value }) => value !== target.value)
      return { kind: 'write', type: 'remove', ...target }
    }),
    completed(invocation, { outcome, value: result }) {
      const elements = invocation.type === 'insert' ? [invocation.value] : result
      if (outcome !== 'ok' || !Array.isArray(elements)) return
      const added = elements
        .filter((value) => typeof value === 'number')
        .map((value) => ({ key: invocation.key, value }))
      observed = [...observed, ...added].slice(-rememberedElements)
    },
  }
}
