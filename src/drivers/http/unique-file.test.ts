import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findKeys, keyPatternInFiles, newKey, newKeyPrefix } from '#util/keys.ts'
import { withKey } from './unique-file.ts'

/** Each file before and after, as Latin-1. The parts that a format's reader does not need here are left out. */
const files: Readonly<Record<string, readonly [string, string]>> = {
  PNG: ['\x89PNG..\0\0\0\0IEND....', '\x89PNG..\0\0\0\x14tEXtComment\0firedrill-k1\x09\x01\x1b\x0a\0\0\0\0IEND....'],
  JPEG: ['\xff\xd8\xff\xe0\0\x04JF\xff\xdb..', '\xff\xd8\xff\xe0\0\x04JF\xff\xfe\0\x0efiredrill-k1\xff\xdb..'],
  GIF: ['GIF89a..;', 'GIF89a..!\xfe\x0cfiredrill-k1\0;'],
  PDF: ['%PDF-1.4\nstartxref\n9\n%%EOF\n', '%PDF-1.4\n%firedrill-k1\nstartxref\n9\n%%EOF\n'],
  ZIP: [`PK\x03\x04PK\x05\x06${'.'.repeat(16)}\x03\0old`, `PK\x03\x04PK\x05\x06${'.'.repeat(16)}\x0c\0firedrill-k1`],
  SVG: ['<svg/>', '<svg/>\n<!-- firedrill-k1 -->\n'],
  text: ['a line\n', 'a line\nfiredrill-k1\n'],
  'truncated PNG': ['\x89PNG', '\x89PNG\nfiredrill-k1\n'],
}

for (const [format, [before, after]] of Object.entries(files))
  test(`a ${format} file gets the key where its format allows a text`, () => {
    assert.equal(withKey(Buffer.from(before, 'latin1'), 'k1').toString('latin1'), after)
  })

test("the inventory recognizes a unique upload without the drill's prefix, but no other foreign key", () => {
  const key = newKey()
  const file = withKey(Buffer.from(newKey()), key).toString()
  assert.deepEqual([...findKeys(file, keyPatternInFiles(newKeyPrefix()))], [key])
})
