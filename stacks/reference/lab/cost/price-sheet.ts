// The cloud price sheet format for `--prices` (docs/explanation/cost.md).
import { z } from 'zod'
import { type OptionFile, parseAndValidate, readOptionFile } from '#harness/runbook/option-file.ts'
import { problemsOf } from '#harness/runbook/problems.ts'

const kind: OptionFile = {
  label: 'a price sheet',
  option: '--prices',
  folder: 'prices',
  maxAliases: 100,
  allowsCustomTags: false,
}

const priceError = 'expected a price of 0 or more, such as 0.04'
/** Prices have no default, so that an omitted resource is not silently free. */
const price = z.number({ error: priceError }).min(0, priceError).max(1e9, 'expected a price of at most 1000000000')
const sourceError = 'expected text that says where the prices are from'
const currencyError = 'expected a currency of three capital letters, such as USD'

const priceSheet = z.strictObject({
  source: z.string({ error: sourceError }).trim().min(1, sourceError),
  date: z.iso.date({ error: 'expected a date such as 2026-12-25' }),
  currency: z.string({ error: currencyError }).regex(/^[A-Z]{3}$/, currencyError),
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
  const { file, text } = await readOptionFile(nameOrPath, kind)
  return parsePrices(file, text)
}

/**
 * @param file the file name to use in error messages
 * @throws RunbookInvalid with a line for each problem
 */
export function parsePrices(file: string, text: string): PriceSheet {
  return priceSheet.parse(
    parseAndValidate(file, text, kind, (stated) => {
      const { error } = priceSheet.safeParse(stated)
      return error === undefined ? [] : problemsOf(priceSheet, stated, error)
    }),
  )
}
