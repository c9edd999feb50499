// Measures the report of a generated 10-minute drill: 300 requests/s with scattered errors, and 30 full logs.
import { areasOf } from '#schema/topology/layout.ts'
import { formatBytes, formatMs } from '#schema/values.ts'
import { renderHtml } from '#test/fixtures/html.ts'
import { inputWith, journal, logAt, nsAt, record, requestAt } from '#test/fixtures/logged-report.ts'
import { openChromium } from '#test/rigs/chromium.ts'

const durationS = 600
const target = { bytes: 5e6, openMs: 2000 }

function generate<T>(perSecond: number, create: (atS: number, index: number) => T): T[] {
  return Array.from({ length: durationS * perSecond }, (_, index) => create(index / perSecond, index))
}

/** Prints the results, and sets exit code 1 if one misses its target. */
export async function benchReport(asJson: boolean): Promise<void> {
  const areas = areasOf(journal.topology)
  const input = await inputWith({
    journal: { ...journal, loadNs: { from: nsAt(0), to: nsAt(durationS) } },
    operations: generate(300, (atS, index) =>
      requestAt(atS, {
        area: areas[index % areas.length]!,
        kind: index % 7 < 3 ? 'read' : 'write',
        reason: index % 31 === 0 ? 'timeout' : null,
      }),
    ),
    samples: generate(2, (atS) => ({ ...record.samples[0]!, atNs: nsAt(atS) })),
    logs: generate(100, (atS, index) => logAt(atS, `service${index % 30}`, `request ${index} `.repeat(15))),
  })
  const html = renderHtml(input)
  const opened = await openChromium()
  if ('missing' in opened) throw new Error(opened.missing)
  await using browser = opened
  const page = await browser.newPage()
  const startMs = performance.now()
  await page.setContent(html)
  await page.locator('#timeline canvas').last().waitFor()
  const openMs = performance.now() - startMs
  const bytes = Buffer.byteLength(html)
  const summary = `size ${formatBytes(bytes)} (target: ${formatBytes(target.bytes)}), opened in ${formatMs(openMs)} (target: ${formatMs(target.openMs)})`
  console.log(asJson ? JSON.stringify({ bytes, openMs }) : summary)
  if (bytes > target.bytes || openMs > target.openMs) process.exitCode = 1
}
