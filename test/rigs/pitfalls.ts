import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { checkout } from '#world/host/checkout.ts'
import { runProcess } from '#util/child-process.ts'
import { testWorldName } from './world-name.ts'

export const catalog = join(checkout, 'examples/pitfalls')
export const pitfalls = globSync('*/expected', { cwd: catalog }).map(dirname).toSorted()
/** The quick suite runs this pitfall. CI also runs `cachePitfall`, and the long suite the others. */
export const defaultPitfall = 'worker-never-reconnects'
export const cachePitfall = 'optional-cache'
export const longPitfalls = pitfalls.filter((name) => name !== defaultPitfall && name !== cachePitfall)

export function testPitfalls(names: readonly string[]): void {
  for (const name of names)
    void test(`${name}: the broken variant does not pass, for the expected reason, and the fixed one does`, async () => {
      const environment = { ...process.env, PITFALLS_WORLD: testWorldName('pitfall') }
      const { exitCode, stdout, stderr } = await runProcess([join(catalog, 'run'), name], {
        cwd: checkout,
        environment,
      })
      assert.equal(exitCode, 0, stderr + stdout)
    })
}
