// The digest of a row. One call into node:crypto takes several times as long as a server needs to dump a row.

let viewed: Buffer | undefined
let view: DataView = new DataView(new ArrayBuffer(0))

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits))

/** Lets each bit of the word affect all others. */
function avalanche(word: number): number {
  const once = Math.imul(word ^ (word >>> 16), 0x85_eb_ca_6b)
  const twice = Math.imul(once ^ (once >>> 13), 0xc2_b2_ae_35)
  return twice ^ (twice >>> 16)
}

/**
 * Returns an integer of 53 bits. It joins two hashes with different constants, one with the round of MurmurHash3 and
 * one with that of xxHash32. It detects mistakes, but not a row that was crafted to collide with another.
 */
export function digestRow(bytes: Buffer, start: number, end: number): number {
  if (bytes !== viewed) {
    viewed = bytes
    view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }
  let low = end - start
  let high = ~low
  for (let at = start; at < end; at += 4) {
    let word = 0
    if (at + 4 <= end) word = view.getInt32(at, true)
    else for (let last = at; last < end; last += 1) word = (word << 8) | view.getUint8(last)
    const scrambled = Math.imul(rotate(Math.imul(word, 0xcc_9e_2d_51), 15), 0x1b_87_35_93)
    low = (Math.imul(rotate(low ^ scrambled, 13), 5) + 0xe6_54_6b_64) | 0
    high = Math.imul(rotate((high + Math.imul(word, 0x85_eb_ca_77)) | 0, 13), 0x9e_37_79_b1)
  }
  const mixed = avalanche(low ^ avalanche(high))
  return (avalanche((high + mixed) | 0) >>> 11) * 2 ** 32 + (mixed >>> 0)
}
