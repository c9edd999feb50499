// The workloads and their operations. src/containers/client/workloads/ generates them; src/judge/measure/workloads/ checks the results.
import { z } from 'zod'

export const databaseWorkloads = ['set', 'register', 'counter', 'or-set', 'bank'] as const
export const workloadNames = [...databaseWorkloads, 'queue'] as const
export type WorkloadName = (typeof workloadNames)[number]

/** The workloads in which several clients update the same keys. */
export type SharedWorkloadName = Exclude<WorkloadName, 'set' | 'queue'>
export const isSharedWorkload = (name: WorkloadName): name is SharedWorkloadName => name in readTypes

/**
 * The read of each shared workload. `get` returns a list: empty for an unwritten key, and longer than one for siblings.
 * `count` returns a number, `members` a list, and `balances` one number per account from one snapshot.
 */
export const readTypes = { register: 'get', counter: 'count', 'or-set': 'members', bank: 'balances' } as const
export type ReadType = (typeof readTypes)[SharedWorkloadName]
export const writeTypes = ['put', 'increment', 'insert', 'remove', 'transfer'] as const

/**
 * The amounts written to a key are distinct powers of this base. Each base-4 digit of the key's total therefore shows
 * how often one write was applied, from 0 to 3 times.
 */
export const amountBase = 4
/** The number of writes that fit into one key, which is the number of base-4 digits in a safe integer. */
export const slotsPerKey = 26

/** Each key of `bank` has this many accounts. They start at 0 and may be overdrawn, so the total is always 0. */
export const accountCount = 4
export const transfer = z.object({ from: z.int(), to: z.int(), amount: z.int() })
export type Transfer = z.infer<typeof transfer>

export const readValue = z.union([z.int(), z.array(z.int())])
export type ReadValue = z.infer<typeof readValue>

/** Numbers are safe integers, so a database needs 64 bits for them. No key needs to be initialized. */
export type SharedInvocation = Readonly<
  { key: string; consistency?: string | undefined } & (
    | { kind: 'read'; type: ReadType }
    | { kind: 'write'; type: 'put' | 'increment' | 'insert' | 'remove'; value: number }
    | { kind: 'write'; type: 'transfer'; value: Transfer }
  )
>

/** POST /final-values on a load client reads keys on every replica, bypassing caches. */
export const finalValuesRequest = z.object({ type: z.enum(readTypes), keys: z.array(z.string()).max(500) })
export const finalValuesReply = z.object({
  /** False if the driver reaches only the replica near this client, so that the other clients must be asked too. */
  isComplete: z.boolean(),
  /** By replica: the values in the order of `keys`, or the reason why they could not be read. */
  replicas: z.record(z.string(), z.union([z.array(readValue), z.string()])),
})
