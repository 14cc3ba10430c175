import { useNow } from '../parts/now.js'
import { ahead } from '../words/times.js'
import { pageOf } from './address.js'
import { route, useAnswer } from './calls.js'

/** It changes by the day. */
const renewal = 10 * 60_000

/** What comes later than this is no reason to act yet. */
const soon = 60 * 864e5

/**
 * What runs out of room within a year at its present pace.
 * @returns {CapacityWarning[]}
 */
export function useCapacity() {
  const beat = Math.floor(useNow(renewal) / renewal)
  return /** @type {Answer<CapacityWarning[]>} */ (useAnswer(route('capacity'), beat)).answer ?? []
}

/** @param {CapacityWarning[]} warnings @returns {import('./complaints.js').Complaint[]} */
export const aboutCapacity = (warnings, now = Date.now()) => warnings.filter(({ fullAt }) => Date.parse(fullAt) - now < soon).map(({ volume, fullAt }) => ({
  tone: 'warning', what: `${volume ?? 'Host memory'} will be full ${ahead(fullAt, now)} at the current growth rate.`,
  why: volume ? 'Move disks to another volume, delete unused VMs or images, or add a volume.' : 'Add memory or a node, or stop VMs that you do not need.',
  ...volume ? { to: pageOf('storage', volume), open: volume } : {},
}))
