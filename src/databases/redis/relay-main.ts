// Usage: node relay-main.ts REDIS_PORT
import { failoverPorts } from '#schema/faults/database-failover.ts'
import { createRelay } from './relay.ts'

createRelay(Number(process.argv[2])).listen(failoverPorts.relay, '0.0.0.0')
