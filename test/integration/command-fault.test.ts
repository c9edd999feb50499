// test/long/integration/command-fault.test.ts has the other ways in which a command fault can end.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { apiToken, commandStep, startGameDay } from '#test/rigs/game-day.ts'

describe('a command fault', { concurrency: true }, () => {
  test("is healed exactly once after SIGKILL, in the drill's folder and environment", async () => {
    using day = await startGameDay([commandStep(), { hold: '5m' }])
    await day.waitForFile('down')
    day.killDrill()
    await day.waitForEmptyLedger()
    assert.equal(day.read('heals'), 'healed\n')
  })

  test('reports a failed heal loudly, and repeats it only on request', async () => {
    const heal = 'echo tried >>heals; echo "denied for $API_TOKEN"; test -e fixed'
    using day = await startGameDay([commandStep({ heal }), { heal: 'outage' }, { hold: '5s' }])
    const output = await day.output
    const [, id] = /MAY STILL BE ACTIVE.*exited with 1: ‹denied for \*\*\*.*fault heal ([\w-]+)/.exec(output) ?? []
    assert.ok(id, output)
    assert.notEqual(day.drill.exitCode, 0)
    assert.match(day.read('out/latest/report.md'), /environment:\W+staging[^]*operator:\W+kim/)
    assert.deepEqual(day.filesContaining(apiToken), [])
    assert.deepEqual([(await day.heal()).exitCode, day.read('heals')], [3, 'tried\n'])
    writeFileSync(day.path('fixed'), '')
    assert.deepEqual([(await day.heal(id)).exitCode, day.read('heals')], [0, 'tried\ntried\n'])
  })
})
