import axe from 'axe-core'
import type { Page } from 'playwright-core'

/** Unfolds the page, and returns its serious accessibility violations and any horizontal overflow. */
export async function auditPage(page: Page): Promise<readonly string[]> {
  await page.evaluate('document.querySelectorAll("details").forEach((fold) => { fold.open = true })')
  await page.evaluate(axe.source)
  const violations = await page.evaluate<axe.Result[]>('axe.run().then(({ violations }) => violations)')
  const problems = violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes[0]!.html.slice(0, 200)}`)
  const width = await page.evaluate<number>('document.documentElement.scrollWidth')
  return width > page.viewportSize()!.width ? [...problems, `the page is ${width} px wide`] : problems
}
