// Stores the bridge's offsets in the local Kafka, so that offsets and copied records can only be lost together.
// A checkpoint is written after its records: after a crash the bridge may duplicate records, but never skips any.
import { bridgeCheckpoint, bridgePositionsTopic, type BridgeCheckpoint } from '#services/shared/bridge.ts'
import type { Region } from '#schema/topology/sites.ts'
import type { KafkaSession } from '#services/shared/clients/kafka.ts'

/** The last checkpoint of a source, or null. */
export async function readCheckpoint(local: KafkaSession, source: Region): Promise<BridgeCheckpoint | null> {
  await local.ensureTopic(bridgePositionsTopic, { partitions: 1, compacted: true })
  const { first, end } = await local.offsets(bridgePositionsTopic, 0)
  let found: BridgeCheckpoint | null = null
  for (let offset = first; offset < end;) {
    const [partition] = await local.fetch(bridgePositionsTopic, new Map([[0, offset]]), 0)
    if (partition === undefined || partition.nextOffset === offset) break
    for (const record of partition.records) {
      if (record.key === source) found = bridgeCheckpoint.parse(JSON.parse(String(record.value)))
    }
    offset = partition.nextOffset
  }
  return found
}

export async function writeCheckpoint(local: KafkaSession, checkpoint: BridgeCheckpoint): Promise<void> {
  const record = { key: checkpoint.source, value: Buffer.from(JSON.stringify(checkpoint)), headers: {} }
  await local.produce(bridgePositionsTopic, new Map([[0, [record]]]))
}
