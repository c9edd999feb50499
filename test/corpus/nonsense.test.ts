// No word of a page may earn a pass, or cause a failure of a healthy app.
import assert from 'node:assert/strict'
import { globSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { keyMark } from '#schema/load/page.ts'
import { judgeRecording, unpackRecording } from '../fixtures/recordings.ts'
import { entries, records } from './entries.ts'

const textFields = new Set(['blocks', 'headings', 'lacked', 'added'])

/** Replaces each letter with a Cyrillic one. Equal texts stay equal, and different ones different. */
const scramble = (text: string): string =>
  text
    .split(keyMark)
    .map((part) => part.replaceAll(/[a-z]/gi, (letter) => String.fromCodePoint(letter.codePointAt(0)! + 0x3_cf)))
    .join(keyMark)

function hasPages(name: string): boolean {
  const files = globSync(join(records, name, '**/record.json.gz'))
  return files.some((file) => gunzipSync(readFileSync(file)).includes('"blocks"'))
}

const withPages = entries.filter(({ name }) => hasPages(name))

test('the corpus has healthy and broken records with pages', () => {
  assert.equal(new Set(withPages.map(({ truth }) => truth.verdict === 'pass')).size, 2)
})

for (const { name, truth } of withPages)
  test(`the record ${name} ${truth.verdict === 'pass' ? 'does not fail' : 'does not pass'} in nonsense`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'firedrill-nonsense-'))
    const scrambled = join(folder.path, 'scrambled')
    unpackRecording(join(records, name), scrambled)
    for (const file of globSync(join(scrambled, '**/record.json'))) {
      const record: unknown = JSON.parse(readFileSync(file, 'utf8'), (key, value: unknown) =>
        textFields.has(key) && Array.isArray(value) ? (value as string[]).map(scramble) : value,
      )
      writeFileSync(file, JSON.stringify(record))
      rmSync(`${file}.gz`)
    }
    const { verdict } = await judgeRecording(scrambled, join(folder.path, 'judged'))
    assert.notEqual(verdict, truth.verdict === 'pass' ? 'fail' : 'pass')
  })
