// Measures a Kafka broker that firedrill does not manage.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { join } from 'node:path'
import { journal } from '#protocol/journal.ts'
import { writeProject } from '#test/fixtures/compose-project.ts'
import { KafkaContainer } from '#test/rigs/bus-rig.ts'
import { firedrill } from '#test/rigs/firedrill.ts'
import { eventually } from '#test/rigs/rig.ts'

test('watch and a queue drill read every message back, and remove their topics', async (context) => {
  await using kafka = await KafkaContainer.run()
  const url = `kafka://${kafka.authority}`
  const folder = writeProject(context, {
    'topology.yaml': `external: ${url}`,
    'queue.yaml':
      'title: Queue\nobjectives: { delivery-delay: 60s }\nload: { workload: queue, rate: 10/s }\nmethod: [{ hold: 5s }]',
  })
  async function measure(...command: string[]) {
    const { stdout, stderr } = await firedrill(...command, '--yes', '--json', '--out', folder)
    assert.notEqual(stdout, '', stderr)
    const result = journal.parse(JSON.parse(stdout))
    assert.equal(result.rpo['database']?.lostCount, 0, stderr)
    const topic = /the topic (firedrill-[\w-]+)/.exec(stderr)![1]!
    await eventually('the deletion', async () => (await kafka.use((session) => session.topic(topic))) === null)
    return result
  }
  await measure('watch', url, '--for', '5s')
  const { objectives } = await measure(
    'run',
    '--no-dashboard',
    join(folder, 'queue.yaml'),
    '--topology',
    join(folder, 'topology.yaml'),
  )
  assert.partialDeepStrictEqual(objectives, [{ name: 'delivery-delay', status: 'met' }])
})
