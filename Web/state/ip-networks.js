// IP addresses and networks in CIDR notation.

/** @typedef {{ isIPv6: boolean, address: bigint, prefixLength: number }} IPNetwork */

/** @param {string} text */
function parseIPv4(text) {
  const parts = text.split('.')
  const isValid = parts.length === 4 && parts.every(part => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) < 256)
  return isValid ? parts.reduce((sum, part) => sum << 8n | BigInt(part), 0n) : undefined
}

/**
 * The URL parser checks an IPv6 address, and returns its shortest form.
 * @param {string} text
 */
const canonicalIPv6 = text => new URL(`http://[${text}]`).hostname.slice(1, -1)

/** @param {string} text */
function parseIPv6(text) {
  if (!/^[\da-f:.]+$/i.test(text)) return undefined
  try {
    const [head, tail] = `${canonicalIPv6(text)}::`.split('::').map(half => half.split(':').filter(Boolean))
    const groups = [...head, ...Array(8 - head.length - tail.length).fill('0'), ...tail]
    return BigInt(`0x${groups.map(group => group.padStart(4, '0')).join('')}`)
  } catch {
    return undefined
  }
}

/**
 * Parses `192.0.2.0/24`, `2001:db8::/32` or an address alone.
 * @param {string} text
 * @returns {IPNetwork | undefined}
 */
export function parseNetwork(text) {
  const [, host = '', length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const isIPv6 = host.includes(':')
  const [address, bits] = isIPv6 ? [parseIPv6(host), 128] : [parseIPv4(host), 32]
  const prefixLength = Number(length ?? bits)
  return address === undefined || prefixLength > bits ? undefined : { isIPv6, address, prefixLength }
}

/**
 * Returns the network in CIDR notation if its address has host bits, such as 192.0.2.0/24 for 192.0.2.7/24.
 * @param {IPNetwork} network
 */
export function withoutHostBits({ isIPv6, address, prefixLength }) {
  const hostBits = BigInt((isIPv6 ? 128 : 32) - prefixLength)
  const first = address >> hostBits << hostBits
  if (first === address) return undefined
  const text = isIPv6 ? canonicalIPv6(first.toString(16).padStart(32, '0').replace(/(.{4})(?!$)/g, '$1:'))
    : [24n, 16n, 8n, 0n].map(shift => first >> shift & 255n).join('.')
  return `${text}/${prefixLength}`
}
