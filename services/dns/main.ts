// The authoritative DNS server of a region. For each data set, `orders.firedrill.test` is the write region's app, and
// `reads.orders.firedrill.test` the nearest ready one.
import type { z } from 'zod'
import { dnsFailure, dnsRenewal, type dnsStatus } from '#protocol/dns.ts'
import { writeRegion } from '#protocol/permit.ts'
import { ports } from '#protocol/sites.ts'
import { loadRegionConfig, loadSecrets } from '#runtime/config.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import { createLog } from '#runtime/log.ts'
import { expectShape, expectSite, Malformed } from '#runtime/malformed.ts'
import { answerMessage, siteOfAddress } from './answer.ts'
import { chooseReadRegion } from './choice.ts'
import { Failure } from './failure.ts'
import { watchReadiness } from './health.ts'
import { listenDns } from './listener.ts'
import { Steered, type Steering } from './steered.ts'

const config = loadRegionConfig()
const { site } = config
const secrets = await loadSecrets(config)
const log = createLog('dns', config.logLevel, { site })

const steered = config.dataSets.map((dataSet) => new Steered(dataSet, log.child({ dataSet: dataSet.name })))
for (const region of config.regions)
  watchReadiness(region, (readiness) => {
    for (const each of steered) each.observe(region, readiness)
  })
const failure = new Failure<ReadonlyMap<string, Steering>>()
const now = (): ReadonlyMap<string, Steering> => new Map(steered.map((each) => [each.dataSet.name, each.now]))

await listenDns('0.0.0.0', ports.dns, (message, transport, askerAddress) => {
  if (failure.mode === 'silent') return 'silence'
  const asker = siteOfAddress(askerAddress, site, config)
  const regions = [...failure.steering(now())].map(([name, { writeRegion: writes, readable }]) => ({
    name,
    writes,
    reads: chooseReadRegion(config, asker, readable),
  }))
  return answerMessage(message, transport, {
    asker,
    plan: config,
    ttlS: config.dnsTtlS,
    dataSets: regions,
    fails: failure.mode === 'servfail',
  })
})

const control = createControlListener(secrets.control)
control.put('/write-region', async (incoming, reply) => {
  const told = expectShape(writeRegion, incoming.body)
  const concerned = steered.find(({ dataSet }) => dataSet.name === told.dataSet)
  if (concerned === undefined) {
    const known = steered.map(({ dataSet }) => dataSet.name).join(', ')
    throw new Malformed(`field dataSet: expected one of ${known}, saw ${JSON.stringify(told.dataSet)}`)
  }
  expectSite(concerned.dataSet.replicas, 'region', told.region)
  const higher = concerned.publish(told)
  if (higher === null) return told
  const reason = `expected epoch ${higher} or above, saw ${told.epoch}`
  return reply.code(409).send({ error: 'stale-epoch', reason })
})
/** Of the first data set; the others' below it. */
const status = (): z.infer<typeof dnsStatus> & Record<string, unknown> => {
  const all = steered.map((each) => ({
    dataSet: each.dataSet.name,
    writeRegion: each.now.writeRegion,
    readable: [...each.now.readable],
    ...each.status(),
  }))
  const [first, ...others] = all
  if (first === undefined) throw new Error('expected a data set at least, saw none')
  return { ...first, failing: failure.mode, others }
}
control.get('/status', async () => status())
control.put('/failure', async (incoming) => {
  const asked = expectShape(dnsFailure, incoming.body)
  failure.begin(asked, now())
  log.info(asked, 'failing')
  return status()
})
control.post('/failure/renew', async (incoming) => {
  const asked = expectShape(dnsRenewal, incoming.body)
  failure.renew(asked.expiresInMs)
  return status()
})
control.delete('/failure', async () => {
  failure.end()
  log.info('failing no more')
  return status()
})
await control.listen({ host: '0.0.0.0', port: ports.control })
log.info({ ttlS: config.dnsTtlS }, 'answering')

process.on('SIGTERM', () => process.exit(0))
