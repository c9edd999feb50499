// IPv4 addresses as numbers, as they appear in packets.
import ipaddr from 'ipaddr.js'

const { IPv4 } = ipaddr

/** Half-open range of addresses. */
export interface AddressRange {
  readonly first: number
  readonly end: number
}

const numberOf = ({ octets }: ipaddr.IPv4): number => Buffer.from(octets).readUInt32BE()

export const parseAddress = (text: string): number => numberOf(IPv4.parse(text))

export const formatAddress = (address: number): string => IPv4.parse(String(address)).toString()

/** @throws RangeError if `text` is not in IPv4 CIDR notation */
export function parseNetwork(text: string): AddressRange {
  if (!IPv4.isValidCIDRFourPartDecimal(text))
    throw new RangeError(`${JSON.stringify(text)} is not an IPv4 network such as 198.18.0.0/15`)
  return { first: numberOf(IPv4.networkAddressFromCIDR(text)), end: numberOf(IPv4.broadcastAddressFromCIDR(text)) + 1 }
}
