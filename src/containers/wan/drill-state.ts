// Keeps small facts about the stack's present data, such as its fenced containers, for every process that drives the world.
import { renameSync, writeFileSync } from 'node:fs'
import type { FastifyInstance } from 'fastify'
import { z } from 'zod'
import { stateEntries } from '#schema/world/wan.ts'
import { expectShape } from '#util/malformed.ts'
import { readJson } from './durable.ts'

const byGroup = z.object({ group: z.string() })

/** @param file outlasts a restart of the WAN. It is not synced, because that would delay the readings of the clock. */
export function addStateRoutes(server: FastifyInstance, file: string): void {
  const groups = new Map(Object.entries(z.record(z.string(), stateEntries).parse(readJson(file) ?? {})))
  function save(): void {
    writeFileSync(`${file}.new`, JSON.stringify(Object.fromEntries(groups)))
    renameSync(`${file}.new`, file)
  }

  server.get('/state/:group', ({ params }) => groups.get(expectShape(byGroup, params).group) ?? {})
  server.post('/state/:group', ({ params, body }) => {
    const { group } = expectShape(byGroup, params)
    const entries = Object.entries({ ...groups.get(group), ...expectShape(stateEntries, body) })
    groups.set(group, Object.fromEntries(entries.filter(([, value]) => value !== null)))
    save()
    return {}
  })
  server.delete('/state', () => {
    groups.clear()
    save()
    return {}
  })
}
