import assert from 'node:assert/strict'
import { test } from 'node:test'
import { normalizeAccount, splitTable, withoutComments } from './rewording.ts'

test('comments are dropped, but not the same characters in a literal or an expression', () => {
  const body = "BEGIN # it's\n  SET @a = '#  -- /* */', `b # c` = 1--1; /* two\nlines */ END -- last"
  assert.equal(withoutComments(body), "BEGIN SET @a = '#  -- /* */', `b # c` = 1--1; END")
})

test("a column's implied character set is left out, but not another collation or a literal", () => {
  const tableWith = (column: string) =>
    splitTable(`CREATE TABLE \`t\` (\n  \`a\` text${column}\n) DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin`)
  assert.deepEqual(tableWith(' CHARACTER SET utf8mb4 COLLATE utf8mb4_bin'), tableWith(''))
  assert.notDeepEqual(tableWith(' CHARACTER SET latin1 COLLATE latin1_bin'), tableWith(''))
  assert.notDeepEqual(tableWith(" DEFAULT ' AUTO_INCREMENT=1'"), tableWith(" DEFAULT ' AUTO_INCREMENT=2'"))
})

test('an account keeps the fact that it has a password, but not its hash', () => {
  const account = "CREATE USER `a`@`%` IDENTIFIED WITH 'caching_sha2_password'"
  assert.equal(normalizeAccount(`${account} AS 0x24AB REQUIRE NONE`), `${account} AS REQUIRE NONE`)
})
