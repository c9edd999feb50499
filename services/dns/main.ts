// Entry point of a region's authoritative DNS server. For a data set such as `orders`, `orders.firedrill.test` resolves
// to the write region and `reads.orders.firedrill.test` to the nearest ready region.
import type { z } from 'zod'
import { dnsFailure, dnsRenewal, type dnsStatus } from '#protocol/dns.ts'
import { writeRegion } from '#protocol/reference/permit.ts'
import { ports } from '#protocol/sites.ts'
import { loadRegionConfig, loadSecrets } from '#runtime/config.ts'
import { createControlListener } from '#runtime/control-listener.ts'
import { createLog } from '#runtime/log.ts'
import { expectShape, expectSite, MalformedRequest } from '#runtime/malformed.ts'
import { answerMessage, siteOfAddress } from './answer.ts'
import { chooseReadRegion } from './choice.ts'
import { InjectedDnsFailure } from './failure.ts'
import { watchReadiness } from './health.ts'
import { listenDns } from './listener.ts'
import { DataSetRouter, type DnsRoutes } from './data-set-router.ts'

const config = loadRegionConfig()
const { site } = config
const secrets = await loadSecrets(config)
const log = createLog('dns', config.logLevel, { site })

const routers = config.dataSets.map((dataSet) => new DataSetRouter(dataSet, log.child({ dataSet: dataSet.name })))
for (const region of config.regions)
  watchReadiness(region, (readiness) => {
    for (const each of routers) each.observe(region, readiness)
  })
const failure = new InjectedDnsFailure<ReadonlyMap<string, DnsRoutes>>()
const now = (): ReadonlyMap<string, DnsRoutes> => new Map(routers.map((each) => [each.dataSet.name, each.now]))

await listenDns('0.0.0.0', ports.dns, (message, transport, clientAddress) => {
  if (failure.mode === 'silent') return 'silence'
  const asker = siteOfAddress(clientAddress, site, config)
  const regions = [...failure.steering(now())].map(([name, { writeRegion: writes, readable }]) => ({
    name,
    writes,
    reads: chooseReadRegion(config, asker, readable),
  }))
  return answerMessage(message, transport, {
    clientSite: asker,
    plan: config,
    ttlS: config.dnsTtlS,
    dataSets: regions,
    fails: failure.mode === 'servfail',
  })
})

const control = createControlListener(secrets.control)
control.put('/write-region', async (incoming, reply) => {
  const update = expectShape(writeRegion, incoming.body)
  const router = routers.find(({ dataSet }) => dataSet.name === update.dataSet)
  if (router === undefined) {
    const known = routers.map(({ dataSet }) => dataSet.name).join(', ')
    throw new MalformedRequest(`field dataSet: expected one of ${known}, found ${JSON.stringify(update.dataSet)}`)
  }
  expectSite(router.dataSet.replicas, 'region', update.region)
  const higher = router.publish(update)
  if (higher === null) return update
  const reason = `epoch ${update.epoch} is stale; the current epoch is ${higher}`
  return reply.code(409).send({ error: 'stale-epoch', reason })
})
/** Reports the first data set at the top level and the rest under `others`. */
const status = (): z.infer<typeof dnsStatus> & Record<string, unknown> => {
  const all = routers.map((each) => ({
    dataSet: each.dataSet.name,
    writeRegion: each.now.writeRegion,
    readable: [...each.now.readable],
    ...each.status(),
  }))
  const [first, ...others] = all
  if (first === undefined) throw new Error('no data set is configured')
  return { ...first, failing: failure.mode, others }
}
control.get('/status', async () => status())
control.put('/failure', async (incoming) => {
  const request = expectShape(dnsFailure, incoming.body)
  failure.begin(request, now())
  log.info(request, 'fault injected')
  return status()
})
control.post('/failure/renew', async (incoming) => {
  const request = expectShape(dnsRenewal, incoming.body)
  failure.renew(request.expiresInMs)
  return status()
})
control.delete('/failure', async () => {
  failure.end()
  log.info('fault healed')
  return status()
})
await control.listen({ host: '0.0.0.0', port: ports.control })
log.info({ ttlS: config.dnsTtlS }, 'listening')

process.on('SIGTERM', () => process.exit(0))
