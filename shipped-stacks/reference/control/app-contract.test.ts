import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { test } from 'node:test'
import { createPoolWithConnector } from '#util/http.ts'
import { listen } from '#test/fixtures/drivers.ts'
import { createFakeWorld } from '#test/fixtures/fake-world.ts'
import { a } from '#test/fixtures/layouts.ts'
import { checkAppContract } from './app-contract.ts'

void test("no request to a user's app carries a secret", async (context) => {
  const order = { id: randomUUID(), customer: 'x', item: 'x', quantity: 1, region: a, epoch: 1, createdAt: new Date() }
  // The last response is wrong, which ends the check after its last request to an app.
  const statuses = [200, 200, 200, 201, 200, 200, 409, 404, 418]
  const received: string[] = []
  const server = createServer(({ headers, url }, response) => {
    const isApp = headers.host?.startsWith('app.') === true
    if (isApp) received.push(JSON.stringify([url, headers]))
    response.writeHead(isApp ? statuses.shift()! : 200).end(JSON.stringify(order))
  })
  const port = await listen(context, server)
  const tunnels = createPoolWithConnector(async () => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }, 1)
  context.after(() => tunnels.destroy())
  const fake = createFakeWorld()
  const world = { ...fake, gateway: { ...fake.gateway, tunnels } }
  await assert.rejects(checkAppContract(world, context.signal), /rule 6 .* 418/)
  for (const secret of Object.values(world.secrets)) assert.ok(!received.join().includes(String(secret)))
})
