// Model of an app that follows the contract in docs/learn/app-contract.md, like services/shop/shop.ts: it uses one
// transaction per write and responds after COMMIT.
import type { Region } from '#schema/topology/sites.ts'
import type { CommitMode } from '#services/shared/reference/topology.ts'
import type { SeededRandom } from '#util/random.ts'
import type { AppWriteResult } from '#services/gate/core/gate-commands.ts'
import type { Process } from '../process.ts'
import type { CommitOutcome, Postgres } from './postgres.ts'
import { Transaction } from './transaction.ts'

export interface ShopPorts {
  readonly postgres: Postgres
  readonly process: Process
  readonly random: SeededRandom
  readonly commit: CommitMode
  readonly regions: readonly Region[]
  readonly region: Region
}

/** Delay between statements on a busy machine. */
const maxPauseMs = 5

export function serveWrite(ports: ShopPorts, key: string, answer: (served: AppWriteResult) => void): void {
  const { random, commit, postgres, process, regions, region } = ports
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
  const committed = (isNew: boolean): AppWriteResult => ({
    kind: 'committed',
    status: isNew ? 201 : 200,
    reply: { id: key, region, epoch },
  })
  transaction.writeOrder(key, epoch, (written) => {
    if (written instanceof Error) return notDone(written)
    const { isNew } = written
    const ended = (end: CommitOutcome): void =>
      answer(end === 'confirmed' ? committed(isNew) : { kind: 'unanswered', reason: `the commit is ${end}` })
    process.after(random.between(0, maxPauseMs), () => transaction.commit(ended))
  })
}
