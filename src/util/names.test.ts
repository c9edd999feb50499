import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drillName, maxFaultIdLength, toPrintable, slugOf, worldName, worldNameOf } from '#schema/names.ts'

/** File names may have up to 255 bytes and any character except / and NUL. */
const fileNames = [
  'region-loss',
  'lose region a (v2)',
  'Übung für Köln – straße',
  '東京リージョン喪失',
  '서울 리전 손실',
  'потеря региона',
  'فقدان المنطقة',
  'fête–ñandú',
  '🔥💧',
  'a'.repeat(80),
  'x'.repeat(251),
  '火'.repeat(84),
  ' ',
  '...',
  '-rf',
  '--help',
  '"; drop table',
  '$(reboot)',
  'a\u001b[31mb',
  'new\nline',
  "it's",
  '..',
  '_',
  'A',
  'a',
  'a.b.c',
]

void test('every file name yields a valid drill name and ledger ID', () => {
  for (const name of fileNames) {
    const drill = `2026-11-23T14-03-59Z-${slugOf(name)}-99`
    assert.ok(drillName.safeParse(drill).success, `${name}: ${drill}`)
    // Fastify limits path parameters to 100 characters.
    assert.ok(encodeURIComponent(`${drill}.${'f'.repeat(maxFaultIdLength)}`).length <= 100, name)
  }
})

void test('different names have different slugs, and a valid name is unchanged', () => {
  assert.equal(new Set(fileNames.map(slugOf)).size, fileNames.length)
  assert.equal(slugOf('region-loss'), 'region-loss')
  assert.match(slugOf('lose region a (v2)'), /^lose-region-a-v2-[0-9a-z]{7}$/)
  assert.match(slugOf('Übung für Köln – straße'), /^Ubung-fur-Koln-strasse-[0-9a-z]{7}$/)
  assert.notEqual(slugOf(`${'a'.repeat(80)}1`), slugOf(`${'a'.repeat(80)}2`))
})

void test('any name with a letter maps deterministically to a valid world name', () => {
  for (const typed of ['default', 'Büro 2', '東京', 'A', 'a.b', 'x'.repeat(255), '-a-', 'test_1'])
    assert.ok(worldName.safeParse(worldNameOf(typed)).success, `${typed}: ${worldNameOf(typed)}`)
  assert.equal(worldNameOf('test_1'), 'test_1')
  assert.equal(worldNameOf('Büro 2'), worldNameOf('Büro 2'))
  assert.equal(new Set(['a', 'A', 'ä', 'Ä', 'a.', 'a b', 'a-b'].map(worldNameOf)).size, 7)
})

for (const typed of [
  '',
  ' ',
  '.',
  '..',
  '../../..',
  'a/b',
  'a\\b',
  'a\nb',
  'a\u0000b',
  'a\u001b[2Jb',
  '-',
  'x'.repeat(300),
])
  void test(`rejects the world name ${JSON.stringify(typed).slice(0, 20)} with a printable one-line message`, () => {
    assert.throws(
      () => worldNameOf(typed),
      (error) =>
        error instanceof RangeError && !error.message.includes('\n') && toPrintable(error.message) === error.message,
    )
  })

void test('escapes terminal control characters', () => {
  assert.equal(toPrintable('a\u001b[31mb\u009b0m\u202ec\u0007'), 'a\\u001b[31mb\\u009b0m\\u202ec\\u0007')
  assert.equal(toPrintable('Übung\t火\n🔥'), 'Übung\t火\n🔥')
  assert.equal(toPrintable('half \ud83d pair'), 'half \ufffd pair')
})
