// Searches the names of Redis's keys, and the members of its collections, for a text.
import type { Column } from '#schema/load/search.ts'
import type { Select } from '../database.ts'

function commandsFor(name: string): Readonly<Record<string, readonly string[]>> {
  return {
    set: [`SMEMBERS ${name}`],
    list: [`LRANGE ${name} 0 -1`],
    zset: [`ZRANGE ${name} 0 -1`],
    hash: [`HKEYS ${name}`, `HVALS ${name}`],
  }
}

export async function findColumns(select: Select, marker: string): Promise<readonly Column[]> {
  const found: Column[] = []
  const names = await select('KEYS *')
  if (names.some((name) => name.includes(marker))) found.push({ table: '*', query: 'KEYS *' })
  // A query is split at spaces.
  for (const name of names.filter((text) => /^\S+$/.test(text) && !text.includes(marker))) {
    const [type = ''] = await select(`TYPE ${name}`)
    for (const query of commandsFor(name)[type] ?? [])
      if ((await select(query)).some((member) => member.includes(marker))) found.push({ table: name, query })
  }
  return found
}
