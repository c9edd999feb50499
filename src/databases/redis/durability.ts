// Redis writes its append-only file before it replies, so `appendfsync` matters only if the host fails.
// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
import type { Durability, LossySetting } from '#schema/faults/crash.ts'
import { sum } from '#util/distribution.ts'

const withoutLog: LossySetting = {
  setting: 'appendonly no',
  consequence: 'keeps the writes since its last snapshot only in memory',
  remedy:
    'Run CONFIG SET appendonly yes, and then add it to the configuration. In the other order, Redis restarts empty.',
}

/** @param info the reply to INFO, which works even if CONFIG is disabled */
export function parseDurability(info: string): Durability {
  const total = (pattern: RegExp): number => sum(Array.from(info.matchAll(pattern), ([, count]) => Number(count)))
  const keys = total(/^db\d+:keys=(\d+)/gm)
  const hasLog = /^aof_enabled:1/m.test(info)
  return {
    lossySettings: hasLog ? [] : [withoutLog],
    isCache: /^maxmemory_policy:allkeys/m.test(info) || (keys > 0 && total(/^db\d+:.*expires=(\d+)/gm) === keys),
    // Clients may have written keys since the restart, so also check how many were loaded. Redis 6 lacks that field.
    isEmpty: keys === 0 || (!hasLog && /^rdb_last_load_keys_loaded:0/m.test(info)),
  }
}
