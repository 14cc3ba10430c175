// The grammar of durations, sizes and rates. Quantity.swift implements it for the command line, and tests/quantities.json tests both.

/** @type {[RegExp, number][]} */
const timeUnits = [
  [/^(ms|milliseconds?)$/i, 1], [/^(s|secs?|seconds?)$/i, 1000], [/^(m|mins?|minutes?)$/i, 60_000], [/^(h|hrs?|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000], [/^(w|weeks?)$/i, 604_800_000],
]

/** @param {number} value */
const whole = value => Number.isSafeInteger(value) ? value : NaN

/** @param {string} text */
function milliseconds(text) {
  if (!/^([\d.]+[a-z]+)+$/i.test(text)) return NaN
  const terms = [...text.matchAll(/([\d.]+)([a-z]+)/gi)]
    .map(([, number, unit]) => Number(number) * (timeUnits.find(([names]) => names.test(unit))?.[1] ?? NaN))
  return Math.round(terms.reduce((sum, term) => sum + term))
}

/** @param {string} prefix such as `M` or `Gi` @param {number} step the factor of `k` */
const factor = (prefix, step) => prefix ? (prefix.length > 1 ? 1024 : step) ** ('kmgt'.indexOf(prefix[0].toLowerCase()) + 1) : 1

/** @param {string} text */
function mebibytes(text) {
  const match = /^([\d.]+)(?=[a-z])([kmgt]i?|)(b|bytes?|)$/i.exec(text)
  return match ? Number(match[1]) * factor(match[2], 1024) / 2 ** 20 : NaN
}

/** @param {string} text */
function bitsPerSecond(text) {
  const match = /^([\d.]+)([kmgt]i?|)(b|bits?|bytes?)(\/s|ps)?$/i.exec(text)
  return match ? Math.round(Number(match[1]) * factor(match[2], 1000) * (match[3] === 'B' || /y/i.test(match[3]) ? 8 : 1)) : NaN
}

/**
 * A disk rate is a size per second, or a rate in bits. `Mb` could be either.
 * @param {string} text
 */
function mebibytesPerSecond(text) {
  const amount = text.replace(/\/s$/i, '').replace(/Bps$/, 'B')
  if (/[KMG]b$/.test(amount)) return NaN
  const size = mebibytes(amount)
  return Number.isNaN(size) ? Math.round(bitsPerSecond(text) / 2 ** 23) : size
}

/** @param {string} example @param {(text: string) => number} parse */
const unit = (example, parse) => ({ example, parse })

/** The units of fields. */
export const units = {
  ms: unit('1.5s', text => whole(milliseconds(text))),
  seconds: unit('5min', text => whole(milliseconds(text) / 1000)),
  hours: unit('2d', text => whole(milliseconds(text) / 3_600_000)),
  MiB: unit('2G', text => whole(mebibytes(text))),
  GiB: unit('512M', text => whole(mebibytes(text)) / 1024),
  'MiB/s': unit('1GiB/s', text => whole(mebibytesPerSecond(text))),
  'bit/s': unit('1Gbit', text => whole(bitsPerSecond(text))),
  'Mbit/s': unit('1Gbit', text => whole(/[kmgt]ib/i.test(text) ? Math.round(bitsPerSecond(text) / 1e6) : bitsPerSecond(text) / 1e6)),
  'fractional Mbit/s': unit('5MB/s', text => whole(bitsPerSecond(text)) / 1e6),
}
/** @typedef {keyof typeof units} Unit */

/**
 * Converts text to the unit of a field. A number without a unit already has that unit.
 * @param {string} text
 * @param {Unit} unit
 * @returns {number} NaN for invalid text
 */
export function parseQuantity(text, unit) {
  const compact = text.replace(/\s/g, '').replace(/^\+/, '')
  return /^[\d.]+(e\d)?$/.test(compact) ? Number(compact) : units[unit].parse(compact)
}

/**
 * Formats a size exactly, in the largest unit that gives a whole number: 128 MiB, 2 GiB, 4 TiB. `parseQuantity` accepts the result.
 * @param {number} gibibytes
 */
export function sizeText(gibibytes) {
  const size = Math.round(gibibytes * 1024)
  return size % 1024 ? `${size} MiB` : size && size % 2 ** 20 === 0 ? `${size / 2 ** 20} TiB` : `${size / 1024} GiB`
}
