// What a cloud asks for each thing that a region uses, as `--prices` takes it (docs/explanation/cost.md).
import { z } from 'zod'
import { type OptionFile, parseChecked, readNamed } from '#runbook/option-file.ts'
import { problemsOf } from '#runbook/problems.ts'

const kind: OptionFile = {
  what: 'a price sheet',
  option: '--prices',
  folder: 'prices',
  mostAliases: 100,
  hasOwnTags: false,
}

const priceWords = 'expected a price of 0 or more, such as 0.04'
/** None has a default: what is left out would be free. */
const price = z.number({ error: priceWords }).min(0, priceWords).max(1e9, 'expected a price of at most 1000000000')
const sourceWords = 'expected text that says where the prices are from'
const currencyWords = 'expected a currency of three capital letters, such as USD'

const priceSheet = z.strictObject({
  source: z.string({ error: sourceWords }).trim().min(1, sourceWords),
  date: z.iso.date({ error: 'expected a date such as 2026-12-25' }),
  currency: z.string({ error: currencyWords }).regex(/^[A-Z]{3}$/, currencyWords),
  prices: z.strictObject({
    'processor-hour': price,
    'memory-gib-hour': price,
    'between-regions-gib': price,
    'to-clients-gib': price,
    'disk-gib-month': price,
    'objects-gib-month': price,
  }),
})
export type PriceSheet = z.infer<typeof priceSheet>

/**
 * @param nameOrPath a shipped name (`example`) or a path to a YAML file
 * @throws RunbookInvalid with a line for each problem
 */
export async function loadPrices(nameOrPath: string): Promise<PriceSheet> {
  const { file, text } = await readNamed(nameOrPath, kind)
  return parsePrices(file, text)
}

/**
 * @param file as it is named in errors
 * @throws RunbookInvalid with a line for each problem
 */
export function parsePrices(file: string, text: string): PriceSheet {
  return priceSheet.parse(
    parseChecked(file, text, kind, (stated) => {
      const { error } = priceSheet.safeParse(stated)
      return error === undefined ? [] : problemsOf(priceSheet, stated, error)
    }),
  )
}
