-- Tracks which data set is each user's home, and implements the steps of moving a user (docs/decisions/017).
\connect firedrill

-- Has rows only for users who have moved. `move` is the fencing token, and `home` is the destination data set.
CREATE TABLE firedrill.homes (
  customer text PRIMARY KEY,
  move bigint NOT NULL,
  home text NOT NULL,
  state text NOT NULL CHECK (state IN ('arriving', 'here', 'leaving', 'away')),
  marked_at timestamptz NOT NULL DEFAULT now(),
  -- The data set that the user was redirected to before this move; null if they were served here.
  previous_home text
);

-- Orders that an unfinished move has copied here. A rollback deletes them.
CREATE TABLE firedrill.copied_orders (
  id uuid NOT NULL,
  customer text NOT NULL,
  move bigint NOT NULL
);

-- Orders that have moved to another data set.
CREATE TABLE firedrill.moved_orders (
  id uuid PRIMARY KEY,
  customer text NOT NULL
);

-- Returns true or raises an error. FD001: the user is moving. FD002: the user has moved; DETAIL names the new home.
-- FD003: the move has stalled, so waiting is pointless. STABLE, so that it uses the calling statement's snapshot.
CREATE FUNCTION firedrill.is_at_home(who text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
  known firedrill.homes;
BEGIN
  SELECT * INTO known FROM firedrill.homes WHERE customer = who;
  IF known.state IN ('arriving', 'leaving') THEN
    RAISE EXCEPTION 'the move of % to data set % is not finished', who, known.home
      USING ERRCODE = CASE WHEN known.marked_at > now() - interval '3 s' THEN 'FD001' ELSE 'FD003' END;
  ELSIF known.state = 'away' THEN
    RAISE EXCEPTION '% has moved to data set %', who, known.home USING ERRCODE = 'FD002', DETAIL = known.home;
  END IF;
  RETURN true;
END $$;

-- Like is_at_home(), but also blocks a move until the transaction ends. The lock's first key is 'firf' in ASCII.
CREATE FUNCTION firedrill.stays_at_home(who text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_advisory_xact_lock_shared(1718186598, hashtext(who));
  -- A separate statement takes a new snapshot, which includes commits made during the wait for the lock.
  PERFORM firedrill.is_at_home(who);
  RETURN true;
END $$;

-- The data set that the user is redirected to, ignoring an unfinished move; null if they are served here.
CREATE FUNCTION firedrill.settled_home(known firedrill.homes) RETURNS text LANGUAGE sql IMMUTABLE
RETURN CASE (known).state WHEN 'away' THEN (known).home WHEN 'here' THEN NULL ELSE (known).previous_home END;

-- Steps 2, 4 and 5 of a move. Waits for the user's writes. Rejects a superseded move and a reused move number.
-- The wait is limited, because the user's new writes queue behind it even after the caller has disconnected.
CREATE FUNCTION firedrill.mark_home(who text, this_move bigint, new_home text, new_state text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp SET lock_timeout = '5s' AS $$
BEGIN
  PERFORM firedrill.begin_write(), pg_advisory_xact_lock(1718186598, hashtext(who));
  INSERT INTO firedrill.homes AS known VALUES (who, this_move, new_home, new_state)
  ON CONFLICT (customer) DO UPDATE SET move = this_move, home = new_home, state = new_state, marked_at = now(),
    previous_home = firedrill.settled_home(known)
  WHERE known.move < this_move OR (known.move, known.home) = (this_move, new_home)
    AND (known.state, new_state) IN (('arriving', 'here'), ('leaving', 'away'));
  IF NOT FOUND THEN
    RAISE EXCEPTION 'another move of % has begun', who;
  END IF;
  DELETE FROM firedrill.copied_orders WHERE customer = who AND new_state IN ('here', 'away');
END $$;

-- Steps 1 and 3 of a move: imports `orders` rows unchanged, and emits an event for each one that was never here before.
CREATE FUNCTION firedrill.take_orders(who text, this_move bigint, given jsonb) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp AS $$
BEGIN
  PERFORM firedrill.begin_write(), pg_advisory_xact_lock_shared(1718186598, hashtext(who));
  IF EXISTS (SELECT FROM firedrill.homes WHERE customer = who AND move >= this_move AND (move, state) <> (this_move, 'arriving')) THEN
    RAISE EXCEPTION 'another move of % has begun', who;
  END IF;
  WITH taken AS (
    INSERT INTO orders SELECT * FROM jsonb_populate_recordset(NULL::orders, given)
    ON CONFLICT (id) DO NOTHING
    RETURNING id, customer, item, quantity, region, epoch, created_at AS "createdAt"
  ), copied AS (
    INSERT INTO firedrill.copied_orders SELECT id, who, this_move FROM taken
  ), back AS (
    DELETE FROM firedrill.moved_orders WHERE id IN (SELECT id FROM taken) RETURNING id
  )
  INSERT INTO outbox (order_id, payload) SELECT id, to_jsonb(taken) FROM taken WHERE id NOT IN (SELECT id FROM back);
EXCEPTION WHEN unique_violation THEN
  RAISE EXCEPTION 'cannot move % here: another order already uses the idempotency key of one of their orders', who;
END $$;

-- Step 6 of a move: deletes the orders from the old home. Does nothing if a later move has started.
CREATE FUNCTION firedrill.give_up_orders(who text, this_move bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp AS $$
BEGIN
  PERFORM firedrill.begin_write();
  PERFORM FROM firedrill.homes WHERE (customer, move, state) = (who, this_move, 'away') FOR SHARE;
  IF FOUND THEN
    WITH gone AS (DELETE FROM orders WHERE customer = who RETURNING id, customer)
    INSERT INTO firedrill.moved_orders SELECT * FROM gone ON CONFLICT DO NOTHING;
  END IF;
END $$;

-- Undoes steps 1 to 3 in this data set, and fences the move by taking the next number. A repeated call writes again, so
-- that its commit confirms an earlier one that had no quorum.
CREATE FUNCTION firedrill.roll_back_move(who text, this_move bigint, this_data_set text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  PERFORM firedrill.begin_write(), pg_advisory_xact_lock(1718186598, hashtext(who));
  INSERT INTO firedrill.homes AS known VALUES (who, this_move + 1, this_data_set, 'here')
  ON CONFLICT (customer) DO UPDATE SET move = this_move + 1, marked_at = now(),
    home = coalesce(firedrill.settled_home(known), this_data_set),
    state = CASE WHEN firedrill.settled_home(known) IS NULL THEN 'here' ELSE 'away' END
  WHERE known.move <= this_move OR known.move = this_move + 1 AND known.state IN ('here', 'away');
  IF FOUND THEN
    WITH copies AS (DELETE FROM firedrill.copied_orders WHERE (customer, move) = (who, this_move) RETURNING id),
      gone AS (DELETE FROM orders WHERE id IN (SELECT id FROM copies) RETURNING id, customer)
    INSERT INTO firedrill.moved_orders SELECT * FROM gone ON CONFLICT DO NOTHING;
  END IF;
END $$;

GRANT SELECT ON firedrill.homes, firedrill.moved_orders TO app, firedrill;
REVOKE EXECUTE ON FUNCTION firedrill.mark_home, firedrill.take_orders, firedrill.give_up_orders, firedrill.roll_back_move FROM PUBLIC;
GRANT EXECUTE ON FUNCTION firedrill.mark_home, firedrill.take_orders, firedrill.give_up_orders, firedrill.roll_back_move TO firedrill;
