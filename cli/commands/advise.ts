// `advise`: the cheapest pattern that met an RTO and an RPO in the drills that `compare patterns` has stored.
import { join } from 'node:path'
import type { Command } from 'commander'
import { loadPrices } from '#lab/cost/price-sheet.ts'
import { adviceScreen, advise } from '#lab/patterns/advise.ts'
import { allComparisons, comparisonsFolder } from '#lab/patterns/comparison.ts'
import { exitCodes } from '#protocol/journal.ts'
import { checkout } from '#world/host/checkout.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { pricesOption } from '../prices-option.ts'
import { duration, print } from '../shared.ts'

interface Options {
  readonly rto?: number
  readonly rpo?: number
  readonly budget?: number
  readonly prices: string
  readonly json?: true
}

export function registerAdvise(program: Command): void {
  program
    .command('advise')
    .description('name the cheapest pattern that met an RTO and an RPO in all drills of compare patterns')
    .option('--rto <duration>', 'the longest time until service is restored, such as 15m', duration('--rto'))
    .option('--rpo <duration>', 'the longest time that lost writes may span, such as 1m', duration('--rpo'))
    .option('--budget <amount>', "the most per month, in the price sheet's currency", budgetFrom)
    .addOption(pricesOption())
    .option('--json', 'print the advice as JSON')
    .action(giveAdvice)
}

function budgetFrom(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text)
  throw new EnvironmentError(`--budget: expected an amount such as 200, saw ${JSON.stringify(text)}`)
}

async function giveAdvice({ rto, rpo, budget, prices, json }: Options): Promise<void> {
  if (rto === undefined || rpo === undefined)
    throw new EnvironmentError('expected both --rto and --rpo, such as: ./firedrill advise --rto 15m --rpo 1m')
  const sheet = await loadPrices(prices)
  const drillsFolder = join(checkout, 'drills')
  const stored = await allComparisons(drillsFolder)
  const advice = advise(stored, { rtoMs: rto, rpoMs: rpo, budget: budget ?? null }, sheet)
  if (advice.candidates.every(({ drills }) => drills === 0))
    throw new EnvironmentError(
      `expected measurements in ${comparisonsFolder(drillsFolder)}, found none; make them: ./firedrill compare patterns`,
    )
  print(json === true ? JSON.stringify(advice, null, 2) : adviceScreen(advice))
  process.exitCode = advice.advised === null ? exitCodes.fail : exitCodes.pass
}
