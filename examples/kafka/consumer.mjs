// A consumer that commits a second `before` or `after` it processes. It reports each processed key to `receipts`.
import { setTimeout } from 'node:timers/promises'
import kafkajs from 'kafkajs'

const kafka = new kafkajs.Kafka({
  brokers: ['kafka1:9092', 'kafka2:9092', 'kafka3:9092'],
  connectionTimeout: 5000,
  retry: { retries: 100, maxRetryTime: 2000 },
})
const producer = kafka.producer()
const consumer = kafka.consumer({
  groupId: 'workers',
  sessionTimeout: 6000,
  heartbeatInterval: 1000,
  maxWaitTimeInMs: 500,
})

const handle = ({ messages }) =>
  producer.send({ topic: 'receipts', messages: messages.map(({ key }) => ({ key, value: '' })) })
const commit = ({ topic, partition, messages }) =>
  consumer.commitOffsets([{ topic, partition, offset: String(Number(messages.at(-1).offset) + 1) }])
const [first, second] = process.argv[2] === 'before' ? [commit, handle] : [handle, commit]

// firedrill creates both topics.
const admin = kafka.admin()
await admin.connect()
while (!new Set(await admin.listTopics()).isSupersetOf(new Set(['jobs', 'receipts']))) await setTimeout(1000)
await Promise.all([admin.disconnect(), producer.connect(), consumer.connect()])
await consumer.subscribe({ topic: 'jobs', fromBeginning: true })

let background = Promise.resolve()
await consumer.run({
  autoCommit: false,
  async eachBatch({ batch }) {
    await first(batch)
    background = Promise.all([background, setTimeout(1000)]).then(() => second(batch))
  },
})
