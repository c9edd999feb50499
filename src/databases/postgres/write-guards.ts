// Triggers that refuse the writes of a demoted session after `BEGIN READ WRITE`, which overrides its read-only default.
// Each table is changed in a transaction of its own, which cannot deadlock with the app.

/** The name of the triggers, and of their function's schema. */
const name = 'firedrill_demoted'

const sessionSettings = [
  'SET default_transaction_read_only = off',
  // The app's event triggers do not fire in this role.
  'SET session_replication_role = replica',
  'SET synchronous_commit = off',
  "SET lock_timeout = '500ms'",
]

/** Raises a standby's error for that `BEGIN`. A default from another source is the app's own choice. */
const createFunction = `CREATE OR REPLACE FUNCTION ${name}.refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF (SELECT source FROM pg_settings WHERE name = 'default_transaction_read_only') = 'configuration file' THEN
    RAISE feature_not_supported USING MESSAGE = 'cannot set transaction read-write mode during recovery';
  END IF;
  RETURN NULL;
END $$`

/** Skips a table that stays locked or accepts no trigger. Busy tables come last, because they can use up the time. */
const createTriggers = `DO $$ DECLARE target regclass; BEGIN
  FOR target IN SELECT oid FROM pg_class
    WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
    ORDER BY EXISTS (SELECT FROM pg_locks WHERE relation = pg_class.oid)
  LOOP
    EXIT WHEN clock_timestamp() > statement_timestamp() + '2s';
    BEGIN
      EXECUTE format('CREATE TRIGGER ${name} BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s
        WHEN (current_setting(''default_transaction_read_only'')::boolean) EXECUTE FUNCTION ${name}.refuse()', target);
    EXCEPTION WHEN OTHERS THEN NULL;
    END;
    COMMIT;
  END LOOP;
END $$`

/** Ends the sessions that keep a table locked. */
const dropTriggers = `DO $$ DECLARE target regclass; BEGIN
  FOR target IN SELECT tgrelid FROM pg_trigger WHERE tgname = '${name}' LOOP
    BEGIN
      EXECUTE format('DROP TRIGGER IF EXISTS ${name} ON %s', target);
    EXCEPTION WHEN lock_not_available THEN
      PERFORM pg_terminate_backend(pid) FROM pg_locks JOIN pg_database ON pg_database.oid = database
        WHERE datname = current_database() AND relation = target AND pid <> pg_backend_pid();
      SET LOCAL lock_timeout = '5s';
      EXECUTE format('DROP TRIGGER IF EXISTS ${name} ON %s', target);
    END;
    COMMIT;
  END LOOP;
END $$`

export const addWriteGuards = [
  ...sessionSettings,
  `CREATE SCHEMA IF NOT EXISTS ${name}`,
  createFunction,
  createTriggers,
]
export const removeWriteGuards = [...sessionSettings, dropTriggers, `DROP SCHEMA IF EXISTS ${name} CASCADE`]
