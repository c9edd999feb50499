-- Where a user is at home, among several data sets, and the steps of his move (docs/decisions/017).
\connect firedrill

-- Only of those who have moved. `move` is the fencing token; `home` the data set that this move goes to.
CREATE TABLE firedrill.homes (
  customer text PRIMARY KEY,
  move bigint NOT NULL,
  home text NOT NULL,
  state text NOT NULL CHECK (state IN ('arriving', 'here', 'leaving', 'away')),
  marked_at timestamptz NOT NULL DEFAULT now()
);

-- Orders that were here once.
CREATE TABLE firedrill.moved_orders (
  id uuid PRIMARY KEY,
  customer text NOT NULL
);

-- True, or an error. FD001: the user is moving. FD002: he is away, and its detail names the home. FD003: his move has stopped, and
-- waiting is of no use. STABLE, so it sees what the statement that calls it sees.
CREATE FUNCTION firedrill.is_at_home(who text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
  known firedrill.homes;
BEGIN
  SELECT * INTO known FROM firedrill.homes WHERE customer = who;
  IF known.state IN ('arriving', 'leaving') THEN
    RAISE EXCEPTION 'the move of % to data set % is not finished', who, known.home
      USING ERRCODE = CASE WHEN known.marked_at > now() - interval '3 s' THEN 'FD001' ELSE 'FD003' END;
  ELSIF known.state = 'away' THEN
    RAISE EXCEPTION '% is at home in data set %', who, known.home USING ERRCODE = 'FD002', DETAIL = known.home;
  END IF;
  RETURN true;
END $$;

-- The same for a write. The user can't leave until its transaction has ended. The lock's first key is 'firf'.
CREATE FUNCTION firedrill.stays_at_home(who text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_advisory_xact_lock_shared(1718186598, hashtext(who));
  -- A statement of its own: it sees what was committed while the lock was waited for.
  PERFORM firedrill.is_at_home(who);
  RETURN true;
END $$;

-- Steps 2, 4 and 5. Waits for the user's writes. Refuses a move that a later one has overtaken, or that has the number of another.
CREATE FUNCTION firedrill.mark_home(who text, this_move bigint, new_home text, new_state text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp AS $$
BEGIN
  PERFORM firedrill.begin_write(), pg_advisory_xact_lock(1718186598, hashtext(who));
  INSERT INTO firedrill.homes AS known VALUES (who, this_move, new_home, new_state)
  ON CONFLICT (customer) DO UPDATE SET move = this_move, home = new_home, state = new_state, marked_at = now()
  WHERE known.move < this_move OR (known.move, known.home) = (this_move, new_home)
    AND (known.state, new_state) IN (('arriving', 'here'), ('leaving', 'away'));
  IF NOT FOUND THEN
    RAISE EXCEPTION 'another move of % has begun', who;
  END IF;
END $$;

-- Steps 1 and 3: rows of another data set's `orders`, as they are. Each that is new to this data set gets its event.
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
  ), back AS (
    DELETE FROM firedrill.moved_orders WHERE id IN (SELECT id FROM taken) RETURNING id
  )
  INSERT INTO outbox (order_id, payload) SELECT id, to_jsonb(taken) FROM taken WHERE id NOT IN (SELECT id FROM back);
EXCEPTION WHEN unique_violation THEN
  RAISE EXCEPTION 'another order here has the idempotency key of one of the orders of %, so he can''t move here', who;
END $$;

-- Step 6. Does nothing once a later move has been here.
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

GRANT SELECT ON firedrill.homes, firedrill.moved_orders TO app, firedrill;
REVOKE EXECUTE ON FUNCTION firedrill.mark_home, firedrill.take_orders, firedrill.give_up_orders FROM PUBLIC;
GRANT EXECUTE ON FUNCTION firedrill.mark_home, firedrill.take_orders, firedrill.give_up_orders TO firedrill;
