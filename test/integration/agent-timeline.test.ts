// Agents push timeline history files to each other as an optimization. It must never change what Postgres replicates.
import { agentCommandBody } from '#services/shared/reference/agent.ts'
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { lsnFromBigInt, lsnToBigInt } from '#services/shared/reference/epoch.ts'
import { AgentNodes, failOverTo, type AgentNode } from '../rigs/agent-nodes.ts'

const folder = '/var/lib/firedrill/postgres/data/pg_wal'

/** Calls the control API of a node's agent from inside its container. */
async function post(node: AgentNode, path: string, body: object): Promise<{ status: number; body: unknown }> {
  const script = `
    const token = JSON.parse(require('node:fs').readFileSync('/run/secrets.json', 'utf8')).control
    const headers = { authorization: 'Bearer ' + token, 'content-type': 'application/json' }
    fetch('http://127.0.0.1:9000${path}', { method: 'POST', headers, body: ${JSON.stringify(JSON.stringify(agentCommandBody('orders', body)))} })
      .then(async (reply) => console.log(JSON.stringify({ status: reply.status, body: await reply.json() })))`
  return JSON.parse(await node.run('node', '-e', script)) as { status: number; body: unknown }
}

const timelines = async (node: AgentNode): Promise<string> =>
  node.run('sh', '-c', `cd ${folder} && ls *.history && cat *.history`)

let nodes: AgentNodes
before(async () => {
  nodes = await AgentNodes.start()
})
after(() => nodes[Symbol.asyncDispose]())

void test('a timeline is accepted only from the primary of the promised epoch, and only at the start LSN of that epoch', async () => {
  const { a, b, c } = nodes
  await failOverTo(1, a, [b, c])
  const announcement = { epoch: 2, primary: 'c', timeline: 9, text: '1\t0/1000000\tmade up\n' }
  assert.equal((await post(b, '/timeline', announcement)).status, 409, 'epoch 2 is not promised')

  await b.promise(2)
  assert.deepEqual(await post(b, '/timeline', announcement), { status: 200, body: { planted: false } })
  const history = await failOverTo(3, c, [a, b])
  const expected = await timelines(c)
  assert.ok(expected.includes(history.at(-1)?.startLsn ?? ''), expected)
  for (const follower of [a, b]) assert.equal(await timelines(follower), expected)

  for (const wrong of [
    { ...announcement, epoch: 3 },
    { ...announcement, epoch: 3, primary: 'a', text: `1\t${history.at(-1)?.startLsn}\tmade up\n` },
    { ...announcement, epoch: 4 },
  ])
    assert.equal((await post(b, '/timeline', wrong)).status, 409, JSON.stringify(wrong))
  assert.equal(await timelines(b), expected)
})

void test('a node reports whether it has replayed up to an LSN', async () => {
  const { a, b, c } = nodes
  await failOverTo(4, a, [b, c])
  await a.order('first')
  const end = (await a.status()).position?.lsn ?? ''
  assert.deepEqual((await post(b, '/reach', { lsn: end, withinMs: 5000 })).body, { reached: true })
  const beyond = lsnFromBigInt(lsnToBigInt(end) + 0x10000000n)
  assert.deepEqual((await post(b, '/reach', { lsn: beyond, withinMs: 50 })).body, { reached: false })
})
