import { tlsSettingOf } from '#schema/topology/tls-settings.ts'
import type { Database } from '../database.ts'

const validParameter =
  /^(acks=(1|all|-1)|(min\.insync\.replicas|replication\.factor)=[1-9]|(processed|sasl\.mechanism|user|password)=.+)$/

export const database: Database = {
  label: 'Kafka',
  folder: 'src/databases/kafka',
  schemes: [{ name: 'kafka', port: 9092, discoversServers: true }],
  // Reject unknown parameters. If a misspelled `acks` were ignored, the drill would test the wrong configuration.
  checkUrl({ parameters }) {
    if (Object.entries(parameters).every((pair) => tlsSettingOf(pair[0]) ?? validParameter.test(pair.join('=')))) return
    throw new RangeError(
      'the URL has an invalid parameter; Kafka accepts acks (1 or all), min.insync.replicas, replication.factor, processed, sasl.mechanism and the TLS parameters',
    )
  },
  notCovered:
    'The workload uses no consumer group, so nothing shows that your consumers resume. To test that, send it through your app, and add an "effect".',
  workloads: ['set', 'queue'],
  service: { image: /kafka/, purpose: 'broker', isPresumedMember: true },
  init: { port: /ADVERTISED_LISTENERS=.*?\/\/(?!localhost|127\.|host\.docker)[\w.-]+:(\d+)/ },
  loadDriver: async () => (await import('./driver.ts')).driver,
  guarded: { load: async () => (await import('./guarded.ts')).guarded },
}
