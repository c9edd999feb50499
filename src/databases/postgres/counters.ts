// Moves the sequences of a Postgres database apart.
import { counterDistance, type SpreadCounters } from '../counters.ts'
import { query } from './replication.ts'

const spread = `SELECT count(setval(id, position)) FROM (
    SELECT format('%I.%I', schemaname, sequencename)::regclass AS id, max_value,
      coalesce(last_value, start_value) + ${counterDistance} * row_number() OVER () AS position
    FROM pg_sequences WHERE increment_by > 0 AND coalesce(last_value, start_value) < 1e15) counter
  WHERE position < max_value / 2`

export const spreadCounters: SpreadCounters = async (server) => void (await query(server, spread))
