// An app that keeps its contract (docs/how-to/bring-your-own-app.md), as services/shop/shop.ts does: one transaction for each write, answered after
// its COMMIT.
import type { Region } from '#protocol/sites.ts'
import type { CommitMode } from '#protocol/topology.ts'
import type { Chance } from '#runtime/chance.ts'
import type { Served } from '#services/gate/core/gate-commands.ts'
import type { Process } from '../process.ts'
import type { CommitEnd, Postgres } from './postgres.ts'
import { Transaction } from './transaction.ts'

export interface ShopPorts {
  readonly postgres: Postgres
  readonly process: Process
  readonly chance: Chance
  readonly commit: CommitMode
  readonly regions: readonly Region[]
  readonly region: Region
}

/** Between its statements, on a machine that has other work. */
const longestPauseMs = 5

export function serveWrite(ports: ShopPorts, key: string, answer: (served: Served) => void): void {
  const { chance, commit, postgres, process, regions, region } = ports
  const notDone = (error: Error): void => answer({ kind: 'not-done', reason: error.message })
  let transaction: Transaction
  let epoch: number
  try {
    transaction = new Transaction(postgres)
  } catch (error) {
    return notDone(error as Error)
  }
  try {
    epoch = transaction.beginWrite(commit, region, regions)
  } catch (error) {
    transaction.end()
    return notDone(error as Error)
  }
  const committed = (isNew: boolean): Served => ({
    kind: 'committed',
    status: isNew ? 201 : 200,
    reply: { id: key, region, epoch },
  })
  transaction.writeOrder(key, epoch, (written) => {
    if (written instanceof Error) return notDone(written)
    const { isNew } = written
    const ended = (end: CommitEnd): void =>
      answer(end === 'confirmed' ? committed(isNew) : { kind: 'unanswered', reason: `the commit is ${end}` })
    process.after(chance.between(0, longestPauseMs), () => transaction.commit(ended))
  })
}
