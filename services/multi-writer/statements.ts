// The SQL of store.ts.
import { lowestStamp } from './clocks.ts'

const mergeLogRows = 200_000
/** Kafka accepts batches of up to 1 MB. */
const batchBytes = 500_000

export const schema = `
  CREATE TABLE IF NOT EXISTS replica (id int PRIMARY KEY, revision bigint NOT NULL, cursor json NOT NULL);
  CREATE TABLE IF NOT EXISTS entries (key text PRIMARY KEY, entry json NOT NULL);
  CREATE TABLE IF NOT EXISTS outbox (seq bigint PRIMARY KEY, change json NOT NULL);
  CREATE TABLE IF NOT EXISTS merge_log (id bigserial PRIMARY KEY, key text NOT NULL, conflict jsonb, delay_ms float8);
  CREATE TABLE IF NOT EXISTS unmerged (id bigserial PRIMARY KEY, summary json NOT NULL, record bytea NOT NULL);
  CREATE UNIQUE INDEX IF NOT EXISTS unmerged_once ON unmerged (sha256(record));
  INSERT INTO replica VALUES (1, 0, '{"seq": 0, "stamp": "${lowestStamp}", "applied": {}, "position": null}')
    ON CONFLICT DO NOTHING`

export const statements = {
  load: `SELECT revision, cursor,
    ARRAY(SELECT json_build_array(key, entry) FROM entries WHERE key = ANY($1)) AS entries FROM replica`,
  // A commit that timed out may still complete after the next load. A stale revision then violates NOT NULL, which
  // rolls back the whole statement.
  commit: `WITH
    saved AS (INSERT INTO entries SELECT pair->>0, pair->1 FROM json_array_elements($3) pair
      ON CONFLICT (key) DO UPDATE SET entry = excluded.entry),
    queued AS (INSERT INTO outbox SELECT (change->>'seq')::bigint, change FROM json_array_elements($4) change),
    logged AS (INSERT INTO merge_log (key, conflict, delay_ms)
      SELECT * FROM json_to_recordset($5) AS (key text, conflict jsonb, "delayMs" float8)),
    kept AS (INSERT INTO unmerged (summary, record) SELECT * FROM unnest($6::json[], $7::bytea[]) ON CONFLICT DO NOTHING)
    UPDATE replica SET revision = CASE WHEN revision = $1 THEN revision + 1 END, cursor = $2`,
  writable: `SELECT FROM replica WHERE current_setting('transaction_read_only') = 'off'`,
  outbox: `SELECT seq::float8, change::text FROM (
      SELECT *, sum(length(change::text)) OVER (ORDER BY seq) AS bytes FROM outbox WHERE seq > $1 ORDER BY seq LIMIT 500
    ) batch WHERE bytes <= ${batchBytes} ORDER BY seq`,
  prune: `WITH acknowledged AS (DELETE FROM outbox WHERE seq <= $1)
    DELETE FROM merge_log WHERE id <= (SELECT max(id) FROM merge_log) - ${mergeLogRows}`,
  status: `SELECT cursor->'seq' AS seq, cursor->'applied' AS applied,
    json_build_object('count', (SELECT count(*) FROM unmerged),
      'latest', ARRAY(SELECT summary FROM unmerged ORDER BY id DESC LIMIT 10)) AS unmerged,
    json_build_object('backlog', (SELECT count(*) FROM outbox),
      'lagMs', greatest((SELECT $1 - (change->>'atMs')::float8 FROM outbox ORDER BY seq LIMIT 1), 0)) AS outbox
    FROM replica`,
  report: `WITH drill AS (SELECT * FROM merge_log WHERE strpos(key, $1) > 0) SELECT
    json_build_object('count', count(conflict), 'examples', ARRAY(
      SELECT conflict || jsonb_build_object('key', key) FROM drill WHERE conflict IS NOT NULL ORDER BY id LIMIT 10
    )) AS conflicts,
    json_build_object('count', count(delay_ms), 'maxDelayMs', coalesce(max(delay_ms), 0)) AS late FROM drill`,
}
