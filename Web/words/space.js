import { isOvercommitted } from '../state/space.js'
import { bytes, percent } from './numbers.js'
import { ahead } from './times.js'

/** @typedef {import('../state/space.js').Forecast} Forecast */

/** @param {number | undefined} count */
export const bytesOrUnknown = count => count === undefined ? 'Unknown' : bytes(count)

/**
 * "csv1 has 20 GiB free of 24 GiB, and 64 GiB provisioned."
 * @param {Forecast} volume
 */
export const spaceSummary = ({ label, disk: { byteCount, freeByteCount = 0, provisionedByteCount } }) =>
  `${label} has ${bytes(freeByteCount)} free of ${bytes(byteCount)}${provisionedByteCount === undefined ? '' : `, and ${bytes(provisionedByteCount)} provisioned`}.`

/**
 * When a volume is full, in a few words.
 * @param {Forecast} volume
 */
export const fullText = (volume, now = Date.now()) => volume.fullAt ? ahead(volume.fullAt, now).replace(/^./, letter => letter.toUpperCase())
  : isOvercommitted(volume) ? 'If thin disks grow' : 'No forecast'

/**
 * States which volume fills up first, and why.
 * @param {Forecast[]} volumes a result of `byRisk`
 */
export function firstToFill(volumes, now = Date.now()) {
  const [first] = volumes
  if (!first) return undefined
  const { label, fullAt, usedPart, disk: { freeByteCount = 0, provisionedByteCount = 0, allocatedByteCount = 0 } } = first
  const [free, rank] = [`${bytes(freeByteCount)} free`, volumes.length > 1 ? ' first' : '']
  if (fullAt) return `${label} fills up${rank}: it has ${free}, and is full ${ahead(fullAt, now)} at its current growth rate.`
  if (isOvercommitted(first)) {
    return `${label} can fill up${rank}: it has ${free}, and its thin disks can grow by ${bytes(provisionedByteCount - allocatedByteCount)}. `
      + 'A date appears if its usage history predicts one within a year.'
  }
  return `No volume is overcommitted or forecast to fill up within a year. ${volumes.length > 1 ? `The fullest is ${label}` : label}: ${percent(usedPart)} used, ${free}.`
}
