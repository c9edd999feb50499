/** Half-open range of IPv4 addresses as numbers. */
export interface AddressRange {
  readonly first: number
  readonly end: number
}

/** @throws RangeError if `text` is not in IPv4 CIDR notation */
export function parseNetwork(text: string): AddressRange {
  const match = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})\/(\d{1,2})$/.exec(text)
  const numbers = (match ?? []).slice(1).map(Number)
  const [a = 256, b = 256, c = 256, d = 256, length = 33] = numbers
  if (Math.max(a, b, c, d) > 255 || length > 32)
    throw new RangeError(`${JSON.stringify(text)} is not an IPv4 network such as 198.18.0.0/15`)
  const size = 2 ** (32 - length)
  const first = Math.floor((((a * 256 + b) * 256 + c) * 256 + d) / size) * size
  return { first, end: first + size }
}
