import type { Command } from 'commander'
import { loadPrices } from '#stacks/reference/lab/cost/price-sheet.ts'
import { formatAdvice, advise } from '#stacks/reference/lab/patterns/advise.ts'
import { allComparisons, comparisonsFolder } from '#stacks/reference/lab/patterns/comparison.ts'
import { exitCodes } from '#protocol/journal.ts'
import { EnvironmentError } from '#world/host/environment-error.ts'
import { pricesOption } from '../prices-option.ts'
import { outOption, type OutOptions } from '../out-option.ts'
import { durationParser, print } from '../shared.ts'

interface Options extends OutOptions {
  readonly rto?: number
  readonly rpo?: number
  readonly budget?: number
  readonly prices: string
  readonly json?: true
}

export function registerAdvise(program: Command): void {
  program
    .command('advise')
    .description('recommend the cheapest pattern that met an RTO and RPO')
    .option('--rto <duration>', 'maximum time to restore service, such as 15m', durationParser('--rto'))
    .option('--rpo <duration>', 'maximum time span of lost writes, such as 1m', durationParser('--rpo'))
    .option('--budget <amount>', 'maximum monthly cost, in the currency of the price sheet', parseBudget)
    .addOption(pricesOption())
    .addOption(outOption())
    .option('--json', 'print the advice as JSON')
    .action(giveAdvice)
}

function parseBudget(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text)
  throw new EnvironmentError(`--budget must be an amount such as 200, not ${JSON.stringify(text)}`)
}

async function giveAdvice({ rto, rpo, budget, prices, json, out: drillsFolder }: Options): Promise<void> {
  if (rto === undefined || rpo === undefined)
    throw new EnvironmentError('both --rto and --rpo are required, for example: ./firedrill advise --rto 15m --rpo 1m')
  const sheet = await loadPrices(prices)
  const stored = await allComparisons(drillsFolder)
  const advice = advise(stored, { rtoMs: rto, rpoMs: rpo, budget: budget ?? null }, sheet)
  if (advice.candidates.every(({ drills }) => drills === 0))
    throw new EnvironmentError(
      `no measurements found in ${comparisonsFolder(drillsFolder)}; run ./firedrill compare patterns first`,
    )
  print(json === true ? JSON.stringify(advice, null, 2) : formatAdvice(advice))
  process.exitCode = advice.advised === null ? exitCodes.fail : exitCodes.pass
}
