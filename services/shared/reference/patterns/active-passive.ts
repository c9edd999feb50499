// Every region runs everything, and one takes the writes. AWS calls it hot standby: a warm standby at full size.
import type { Pattern } from './pattern.ts'

export const activePassive: Pattern = {
  level: 3,
  summary: 'standbys run everything at full size, and a failover starts nothing',
  standby: null,
}
