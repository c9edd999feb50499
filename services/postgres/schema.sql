-- The database of each data set, as every world begins with it. `app` is the role of the region's app, and `firedrill` that of its gate,
-- whose password is set in a world's first epoch.
CREATE ROLE app LOGIN CONNECTION LIMIT 50;
CREATE ROLE firedrill LOGIN;
-- A false ack of synchronous replication is told by a warning only: no session may be deaf to it.
ALTER ROLE app SET client_min_messages = warning;
ALTER ROLE firedrill SET client_min_messages = warning;
ALTER ROLE firedrill SET synchronous_commit = on;
-- Who has flushed how far: the relay sends nothing that the quorum does not have.
GRANT pg_read_all_stats TO firedrill;
CREATE DATABASE firedrill;
\connect firedrill

-- Tells which transactions a rewind is about to throw away.
CREATE EXTENSION pg_walinspect;

CREATE SCHEMA firedrill;
-- The first commit of each epoch, made by the agent of its primary.
CREATE TABLE firedrill.epoch (
  epoch bigint PRIMARY KEY,
  region text NOT NULL,
  taken_at timestamptz NOT NULL DEFAULT now()
);

-- The epoch that a primary's followers confirm; 0 in a standby, and with `commit: async`. With `commit: quorum` the agent names followers of
-- one epoch only, as `<region>-<epoch>`, and sets that before it promotes: so this is true from the promotion on, while the epoch's row can
-- be seen only once its commit has its quorum.
CREATE FUNCTION firedrill.confirming_epoch() RETURNS bigint LANGUAGE sql STABLE
RETURN coalesce(substring(current_setting('synchronous_standby_names') FROM '-([0-9]+)"')::bigint, 0);

-- The key of the lock that a gate holds while writes are handed over: two numbers, 'fire' and 1.
CREATE FUNCTION firedrill.hold_writes() RETURNS void LANGUAGE sql
RETURN pg_advisory_lock(1718186597, 1);
CREATE FUNCTION firedrill.release_writes() RETURNS boolean LANGUAGE sql
RETURN pg_advisory_unlock(1718186597, 1);

-- Each transaction of the app that writes begins with it (docs/how-to/bring-your-own-app.md). It fails where the region may not write now. Else
-- it gives the epoch, by which answers are told apart, and makes COMMIT wait until the write is confirmed: also one that finds its work
-- done by an earlier try, and one of a session that has other settings.
CREATE FUNCTION firedrill.begin_write(OUT epoch bigint, OUT region text) LANGUAGE plpgsql AS $$
DECLARE
  own text := current_setting('firedrill.region');
  confirming bigint := firedrill.confirming_epoch();
BEGIN
  -- One expression: nothing can end the session's statement between the two.
  IF NOT (pg_try_advisory_lock_shared(1718186597, 1) AND pg_advisory_unlock_shared(1718186597, 1)) THEN
    RAISE EXCEPTION 'writes are being handed over' USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  SELECT last.epoch, last.region INTO epoch, region FROM firedrill.epoch AS last ORDER BY last.epoch DESC LIMIT 1;
  IF confirming > coalesce(epoch, 0) THEN
    epoch := confirming;
    region := own;
  END IF;
  IF region IS DISTINCT FROM own THEN
    RAISE EXCEPTION 'Postgres of region % has not begun an epoch of its own: its last one is %', own, coalesce(epoch::text, 'none')
      USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  IF current_setting('synchronous_standby_names') = '' AND current_setting('firedrill.commit') = 'quorum' THEN
    RAISE EXCEPTION 'the primary names no synchronous standbys: no commit would be confirmed'
      USING ERRCODE = 'read_only_sql_transaction';
  END IF;
  PERFORM set_config('firedrill.epoch', epoch::text, true), set_config('synchronous_commit', 'on', true),
    -- It would end the wait of COMMIT, and have it answered with success.
    set_config('statement_timeout', '0', true), pg_logical_emit_message(true, 'firedrill', 'write');
END $$;

-- The epoch that begin_write() gave.
CREATE FUNCTION firedrill.epoch_of_write() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
  epoch text := nullif(current_setting('firedrill.epoch', true), '');
BEGIN
  IF epoch IS NULL THEN
    RAISE EXCEPTION 'expected firedrill.begin_write() at the beginning of the transaction, saw none';
  END IF;
  RETURN epoch;
END $$;

CREATE TABLE orders (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  idempotency_key text NOT NULL UNIQUE,
  customer text NOT NULL,
  item text NOT NULL,
  quantity integer NOT NULL,
  -- These two can't be had without begin_write().
  region text NOT NULL DEFAULT current_setting('firedrill.region'),
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write(),
  created_at timestamptz NOT NULL DEFAULT date_trunc('milliseconds', now()),
  -- Of the last retry.
  touched_at timestamptz NOT NULL DEFAULT now()
);

-- For the sum of what a customer has ordered.
CREATE INDEX ON orders (customer);

-- The bytes are in the object stores, under a key that is made of these three (docs/decisions/016). No reference to orders: rows that a
-- bad delete has taken come back, and find their attachments.
CREATE TABLE attachments (
  order_id uuid PRIMARY KEY,
  sha256 text NOT NULL,
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write()
);

-- Events on their way out. A row is deleted once every region's Kafka has its event: what is here is not done.
CREATE TABLE outbox (
  seq bigserial PRIMARY KEY,
  event_id uuid NOT NULL DEFAULT gen_random_uuid(),
  order_id uuid NOT NULL,
  type text NOT NULL DEFAULT 'order-placed' CHECK (type IN ('order-placed', 'attachment-added')),
  -- The order as GET answers it, or the attachment's row.
  payload jsonb NOT NULL,
  epoch bigint NOT NULL DEFAULT firedrill.epoch_of_write(),
  created_at timestamptz NOT NULL DEFAULT now()
);

-- The gate's probe commits: a primary is ready for writes once one of them had its quorum.
CREATE TABLE firedrill.probe (
  id boolean PRIMARY KEY DEFAULT true CHECK (id),
  probed_at timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);
INSERT INTO firedrill.probe DEFAULT VALUES;

GRANT USAGE ON SCHEMA firedrill TO app, firedrill;
GRANT SELECT ON firedrill.epoch TO app, firedrill;
GRANT SELECT, UPDATE ON firedrill.probe TO firedrill;
GRANT SELECT, DELETE ON outbox TO firedrill;
-- What drills read at their end.
GRANT SELECT ON orders, attachments TO firedrill;
-- Region and epoch are the database's to give.
GRANT SELECT ON orders TO app;
GRANT INSERT (id, idempotency_key, customer, item, quantity), UPDATE (touched_at) ON orders TO app;
GRANT SELECT (seq), INSERT (event_id, order_id, type, payload) ON outbox TO app;
GRANT SELECT, INSERT (order_id, sha256), UPDATE (epoch) ON attachments TO app;
GRANT USAGE ON SEQUENCE outbox_seq_seq TO app;
