// Usage: node relay-main.ts REDIS_PORT
import { connect } from 'node:net'
import { failoverPorts } from '#schema/faults/database-failover.ts'
import { createRelay, serverDown } from './relay.ts'

const pollMs = 50
const port = Number(process.argv[2])
const relay = createRelay(port)
const listen = () => relay.listen(failoverPorts.relay, '0.0.0.0')

function listenOnceRedisDoes(host: string): void {
  const probe = connect({ host, port }, () => {
    probe.destroy()
    listen()
  })
  probe.on('error', () => setTimeout(listenOnceRedisDoes, pollMs, host))
}

// A dead server refuses connections. Some clients treat one that is accepted and then closed differently.
relay.on(serverDown, (host: string) => {
  relay.close()
  listenOnceRedisDoes(host)
})
listen()
