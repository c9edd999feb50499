import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeCapacity, findCapacity } from './wan-capacity.ts'

async function capacityOf(link: (rate: number) => { sent?: number; lost?: number; rtt?: number }): Promise<string> {
  const capacity = await findCapacity((rate) => {
    const { sent = rate, lost = 0, rtt = 80.5 } = link(rate)
    return Promise.resolve({ sent, seconds: 1, arrived: sent - lost, rtts: [80, 80, rtt] })
  })
  return describeCapacity(capacity)
}

void test('late, early, unanswered or lost packets make the WAN the limit', async () => {
  for (const overload of [{ rtt: 82.1 }, { rtt: 77 }, { rtt: Infinity }, { lost: 30 }])
    assert.match(
      await capacityOf((rate) => (rate > 10_000 ? overload : {})),
      /capacity: 10000 packets\/s, 96 Mbit\/s.*\nThe WAN was the limit at 15000 /,
    )
})

void test('a slow generator gives a lower bound at the rate that it reached', async () => {
  assert.match(await capacityOf((rate) => ({ sent: Math.min(rate, 12_000) })), /at least 12000 .*\n.*generator/)
})

void test('a single stall does not end the search', async () => {
  const results = [{}, { rtt: 200 }]
  assert.match(await capacityOf(() => results.shift() ?? {}), /at least 120000 /)
})

void test('the capacity is unknown if the lowest load is inaccurate', async () => {
  assert.match(await capacityOf(() => ({ rtt: 90 })), /unknown.*error 10\.00 ms/)
})
