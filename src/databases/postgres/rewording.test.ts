import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withoutRewording } from './rewording.ts'

test('a real change is not taken for a rewording', () => {
  const changes = [
    ['CHECK (((a AND b) OR c))', 'CHECK ((a AND (b OR c)))'],
    ['CHECK (((a OR b) AND c))', 'CHECK ((a OR b AND c))'],
    ['CHECK (((a - b) - c))', 'CHECK ((a - (b - c)))'],
    ["(ARRAY['a'::character varying])::text[]", "ARRAY[('a'::character varying)::citext]"],
    ["SELECT 'a'::text AS kind", "SELECT 'a'::text"],
    ["DEFAULT '((a AND b) AND c)'", "DEFAULT '(a AND b AND c)'"],
    ['AS $_$ SELECT  1 $_$', 'AS $_$ SELECT 1 $_$'],
  ] as const
  for (const [before, after] of changes) assert.notEqual(withoutRewording(before), withoutRewording(after), before)
})
