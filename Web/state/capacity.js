import { useNow } from '../parts/now.js'
import { route, useAnswer } from './calls.js'

/** It changes by the day. */
const renewal = 10 * 60_000

/**
 * What runs out of room within a year at its present pace.
 * @returns {CapacityWarning[]}
 */
export function useCapacity() {
  const beat = Math.floor(useNow(renewal) / renewal)
  return /** @type {Answer<CapacityWarning[]>} */ (useAnswer(route('capacity'), beat)).answer ?? []
}
