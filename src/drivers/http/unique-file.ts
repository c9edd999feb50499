// Adds a key to a file as a comment. The key stays plain text, so that it is found in a download and in a stored copy.
import { crc32 } from 'node:zlib'
import { uploadLabel } from '#util/keys.ts'

interface Format {
  /** Matches the first bytes, read as Latin-1. */
  readonly signature: RegExp
  /** Returns undefined if the file lacks the structure that its signature promises. */
  add(file: Buffer, key: string): Buffer | undefined
}

const signatureLength = 16

function insert(file: Buffer, offset: number, ...parts: readonly (Buffer | string)[]): Buffer | undefined {
  if (offset < 0) return undefined
  return Buffer.concat([file.subarray(0, offset), ...parts.map((part) => Buffer.from(part)), file.subarray(offset)])
}

function bigEndian(value: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  bytes.writeUIntBE(value, 0, length)
  return bytes
}

/** A `tEXt` chunk before the last chunk. A chunk has its length, its type, its data and a checksum. */
function addToPng(file: Buffer, key: string): Buffer | undefined {
  const chunk = Buffer.from(`tEXtComment\0${key}`)
  return insert(file, file.lastIndexOf('IEND') - 4, bigEndian(chunk.length - 4, 4), chunk, bigEndian(crc32(chunk), 4))
}

/** A COM segment after the APPn segments, because JFIF and Exif must come first. */
function addToJpeg(file: Buffer, key: string): Buffer | undefined {
  let offset = 2
  while (offset + 4 <= file.length && file.readUInt16BE(offset) >> 4 === 0xffe)
    offset += 2 + file.readUInt16BE(offset + 2)
  return insert(file, offset, Buffer.from([0xff, 0xfe]), bigEndian(2 + Buffer.byteLength(key), 2), key)
}

/** A comment extension before the trailer. */
function addToGif(file: Buffer, key: string): Buffer | undefined {
  if (file.at(-1) !== 0x3b) return undefined
  return insert(file, file.length - 1, Buffer.from([0x21, 0xfe, Buffer.byteLength(key)]), key, '\0')
}

/** The archive's comment, whose length is the last field of the record that ends the central directory. */
function addToZip(file: Buffer, key: string): Buffer | undefined {
  const record = file.lastIndexOf('PK\x05\x06')
  const comment = record + 22
  if (record === -1 || comment > file.length) return undefined
  const changed = Buffer.concat([file.subarray(0, comment), Buffer.from(key)])
  changed.writeUInt16LE(changed.length - comment, comment - 2)
  return changed
}

/* oxlint-disable no-control-regex -- signatures are binary */
const formats: readonly Format[] = [
  { signature: /^\x89PNG/, add: addToPng },
  { signature: /^\xff\xd8\xff/, add: addToJpeg },
  { signature: /^GIF8[79]a/, add: addToGif },
  // No offset of a PDF file points beyond its last `startxref`.
  { signature: /^%PDF-/, add: (file, key) => insert(file, file.lastIndexOf('startxref'), `%${key}\n`) },
  { signature: /^PK\x03\x04/, add: addToZip },
]
/* oxlint-enable no-control-regex */

function formatOf(file: Buffer): Format | undefined {
  const start = file.toString('latin1', 0, signatureLength)
  return formats.find(({ signature }) => signature.test(start))
}

/** Whether the file is a PNG, JPEG, GIF, PDF or ZIP file. Office files are ZIP files. */
export const hasCommentFormat = (file: Buffer): boolean => formatOf(file) !== undefined

/** Whether the file is XML or HTML. */
export const isMarkup = (file: Buffer): boolean => /^\s*<[?!a-z]/i.test(file.toString('utf8', 0, signatureLength))

/** A file of any other format gets the key as its last line. */
export function withKey(file: Buffer, key: string): Buffer {
  const text = uploadLabel + key
  const commented = formatOf(file)?.add(file, text)
  if (commented !== undefined) return commented
  const lineBreak = file.length === 0 || file.at(-1) === 0x0a ? '' : '\n'
  return Buffer.concat([file, Buffer.from(`${lineBreak}${isMarkup(file) ? `<!-- ${text} -->` : text}\n`)])
}
