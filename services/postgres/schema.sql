-- Initial schema of each data set. The app connects as `app`. The gate connects as `firedrill`, whose password is set
-- in the world's first epoch.
CREATE ROLE app LOGIN CONNECTION LIMIT 50;
CREATE ROLE firedrill LOGIN;
-- Postgres reports an interrupted replication wait only as a warning, so every session must receive warnings.
ALTER ROLE app SET client_min_messages = warning;
ALTER ROLE firedrill SET client_min_messages = warning;
ALTER ROLE firedrill SET synchronous_commit = on;
-- The relay reads pg_stat_replication, so that it publishes only events that a quorum has flushed.
GRANT pg_read_all_stats TO firedrill;
CREATE DATABASE firedrill;
\connect firedrill

-- Used to find the transactions that a rewind will discard.
CREATE EXTENSION pg_walinspect;

CREATE SCHEMA firedrill;
-- The first commit of each epoch, made by the agent of its primary.
CREATE TABLE firedrill.epoch (
  epoch bigint PRIMARY KEY,
  region text NOT NULL,
  taken_at timestamptz NOT NULL DEFAULT now()
);

-- Returns the epoch in the names of the synchronous standbys (`<region>-<epoch>`); 0 on a standby and with `commit: async`.
-- The agent sets these names before promoting, so the result is correct from the promotion on. The epoch's row becomes
-- visible only later, when its commit reaches a quorum.
CREATE FUNCTION firedrill.confirming_epoch() RETURNS bigint LANGUAGE sql STABLE
RETURN coalesce(substring(current_setting('synchronous_standby_names') FROM '-([0-9]+)"')::bigint, 0);

-- The gate takes this lock to block writes during a drain. Its key is ('fire' in ASCII, 1).
CREATE FUNCTION firedrill.hold_writes() RETURNS void LANGUAGE sql
RETURN pg_advisory_lock(1718186597, 1);
CREATE FUNCTION firedrill.release_writes() RETURNS boolean LANGUAGE sql
RETURN pg_advisory_unlock(1718186597, 1);

-- Every write transaction of the app must call this first (docs/learn/app-contract.md). It fails if the region may
-- not write. Otherwise it returns the epoch and makes COMMIT wait for replication, regardless of session settings and
-- even if the transaction is a retry that changes no rows.
CREATE FUNCTION firedrill.begin_write(OUT epoch bigint, OUT region text) LANGUAGE plpgsql AS $$
DECLARE
  own text := current_setting('firedrill.region');
  confirming bigint := firedrill.confirming_epoch();
BEGIN
  -- A drain waits for the holders of this lock. It is taken first, so that a writer is either awaited or refused below.
  PERFORM pg_advisory_xact_lock_shared(1718186597, 2);
  -- Lock and unlock in one expression, so that the statement cannot be cancelled in between.
  IF NOT (pg_try_advisory_lock_shared(1718186597, 1) AND pg_advisory_unlock_shared(1718186597, 1)) THEN
    RAISE EXCEPTION 'writes are being handed over' USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  SELECT last.epoch, last.region INTO epoch, region FROM firedrill.epoch AS last ORDER BY last.epoch DESC LIMIT 1;
  IF confirming > coalesce(epoch, 0) THEN
    epoch := confirming;
    region := own;
  END IF;
  IF region IS DISTINCT FROM own THEN
    RAISE EXCEPTION 'Postgres of region % has not started its own epoch; the latest epoch is %', own, coalesce(epoch::text, 'none')
      USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  IF current_setting('synchronous_standby_names') = '' AND current_setting('firedrill.commit') = 'quorum' THEN
    RAISE EXCEPTION 'the primary has no synchronous standbys configured, so commits cannot be confirmed'
      USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  PERFORM set_config('firedrill.epoch', epoch::text, true), set_config('synchronous_commit', 'on', true),
    -- A timeout would cancel the replication wait, and COMMIT would still report success.
    set_config('statement_timeout', '0', true), pg_logical_emit_message(true, 'firedrill', 'write');
END $$;

-- Returns the epoch that begin_write() set for this transaction.
CREATE FUNCTION firedrill.epoch_of_write() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
  epoch text := nullif(current_setting('firedrill.epoch', true), '');
BEGIN
  IF epoch IS NULL THEN
    RAISE EXCEPTION 'the transaction must call firedrill.begin_write() before it writes';
  END IF;
  RETURN epoch;
END $$;

CREATE TABLE orders (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  idempotency_key text NOT NULL UNIQUE,
  customer text NOT NULL,
  item text NOT NULL,
  quantity integer NOT NULL,
  -- These defaults make an INSERT fail unless begin_write() was called.
  region text NOT NULL DEFAULT current_setting('firedrill.region'),
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write(),
  created_at timestamptz NOT NULL DEFAULT date_trunc('milliseconds', now()),
  -- Time of the last retry.
  touched_at timestamptz NOT NULL DEFAULT now()
);

-- Supports the query for a customer's total.
CREATE INDEX ON orders (customer);

-- The content is in the object stores, under a key built from these columns (contributing/protocol.md#attachments).
CREATE TABLE attachments (
  order_id uuid PRIMARY KEY,
  sha256 text NOT NULL,
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write()
);

-- Pending events. A row is deleted once every region's Kafka has its event.
CREATE TABLE outbox (
  seq bigserial PRIMARY KEY,
  event_id uuid NOT NULL DEFAULT gen_random_uuid(),
  order_id uuid NOT NULL,
  type text NOT NULL DEFAULT 'order-placed' CHECK (type IN ('order-placed', 'attachment-added')),
  -- The order as GET returns it, or the attachment's row.
  payload jsonb NOT NULL,
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write(),
  created_at timestamptz NOT NULL DEFAULT now()
);

-- The data of the shared workloads (services/shared/reference/items.ts).
CREATE TABLE items (
  id bigint PRIMARY KEY GENERATED ALWAYS AS IDENTITY,
  key text NOT NULL,
  item bigint NOT NULL,
  value bigint NOT NULL,
  previous bigint,
  UNIQUE (key, item)
);

-- Makes writes to items idempotent, because a gate may send a write again during a failover.
CREATE TABLE item_writes (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  idempotency_key text NOT NULL UNIQUE,
  key text NOT NULL,
  action text NOT NULL,
  items jsonb NOT NULL,
  replaced jsonb NOT NULL DEFAULT '[]',
  created_at timestamptz NOT NULL DEFAULT now()
);

CREATE FUNCTION read_items(of_key text) RETURNS jsonb LANGUAGE sql STABLE
RETURN (SELECT coalesce(jsonb_agg(ARRAY[item, value] ORDER BY item), '[]') FROM items WHERE key = of_key);

-- A repeated request changes nothing and returns the first result. Rows are locked in a fixed order to avoid deadlocks.
CREATE FUNCTION write_items(request text, of_key text, verb text, pairs jsonb,
  OUT write_id uuid, OUT region text, OUT epoch integer, OUT old_items jsonb)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp AS $$
BEGIN
  SELECT begun.region, begun.epoch INTO region, epoch FROM firedrill.begin_write() AS begun;
  INSERT INTO item_writes (idempotency_key, key, action, items) VALUES (request, of_key, verb, pairs) ON CONFLICT DO NOTHING;
  IF FOUND AND verb = 'delete' THEN
    DELETE FROM items WHERE key = of_key AND item IN (SELECT pair[0]::bigint FROM jsonb_array_elements(pairs) AS pair);
  ELSIF FOUND THEN
    WITH written AS (
      INSERT INTO items (key, item, value)
      SELECT of_key, pair[0]::bigint, pair[1]::bigint FROM jsonb_array_elements(pairs) AS pair ORDER BY 2
      ON CONFLICT (key, item) DO UPDATE
      SET value = excluded.value + CASE verb WHEN 'increase' THEN items.value ELSE 0 END, previous = items.value
      RETURNING item, previous
    )
    SELECT jsonb_agg(ARRAY[item, previous]) INTO old_items FROM written WHERE verb = 'put' AND previous IS NOT NULL;
    UPDATE item_writes SET replaced = old_items WHERE idempotency_key = request AND old_items IS NOT NULL;
  END IF;
  SELECT id, replaced INTO write_id, old_items FROM item_writes WHERE idempotency_key = request;
END $$;

-- Target of the gate's probe commits. A primary is ready for writes once a probe commit reaches a quorum.
CREATE TABLE firedrill.probe (
  id boolean PRIMARY KEY DEFAULT true CHECK (id),
  probed_at timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);
INSERT INTO firedrill.probe DEFAULT VALUES;

GRANT USAGE ON SCHEMA firedrill TO app, firedrill;
GRANT SELECT ON firedrill.epoch TO app, firedrill;
GRANT SELECT, UPDATE ON firedrill.probe TO firedrill;
GRANT SELECT, DELETE ON outbox TO firedrill;
-- For the final reads of a drill.
GRANT SELECT ON orders, attachments, items, item_writes TO firedrill;
-- The app cannot set region or epoch; the database assigns them.
GRANT SELECT ON orders, items TO app;
GRANT INSERT (id, idempotency_key, customer, item, quantity), UPDATE (touched_at) ON orders TO app;
GRANT SELECT (seq), INSERT (event_id, order_id, type, payload) ON outbox TO app;
GRANT SELECT, INSERT (order_id, sha256), UPDATE (epoch) ON attachments TO app;
REVOKE EXECUTE ON FUNCTION write_items FROM PUBLIC;
GRANT EXECUTE ON FUNCTION write_items TO app;
GRANT USAGE ON SEQUENCE outbox_seq_seq TO app;
