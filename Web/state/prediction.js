/** @typedef {{ seconds: number, bytes: number }} Point memory left to send at a time */

const mostPasses = 30

/**
 * How the memory left to send falls and rises: each pass sends what changed during the one before.
 * @param {MigrationPlan} plan
 * @returns {Point[]}
 */
export function predictedCurve({ memoryBytes, linkBytesPerSecond, dirtyBytesPerSecond, predictedPasses = mostPasses, order }) {
  if (!linkBytesPerSecond) return []
  const changing = order.kind === 'live' ? dirtyBytesPerSecond : 0
  const points = []
  let left = memoryBytes
  let seconds = 0
  for (let pass = 0; pass < Math.min(predictedPasses, mostPasses) && left > 0; pass++) {
    const time = left / linkBytesPerSecond
    points.push({ seconds, bytes: left }, { seconds: seconds + time, bytes: 0 })
    seconds += time
    left = Math.min(time * changing, memoryBytes)
  }
  return points
}

/**
 * The pause that the guest will get, in milliseconds. The progress only predicts that of an immediate switchover, and a live migration
 * does not switch over while this is above its limit.
 * @param {MigrationStatus['order']} order
 * @param {MigrationProgress} progress
 * @param {MigrationPlan} [plan]
 */
export function expectedDowntime({ kind, maxBlackoutMilliseconds, site }, { predictedBlackoutMilliseconds: immediate, elapsedMilliseconds }, plan) {
  // A move between sites also pauses for the handover, which only its plan includes.
  if (immediate === undefined || site) return plan?.predictedBlackoutMilliseconds
  return kind === 'quick' ? elapsedMilliseconds + immediate : Math.min(immediate, maxBlackoutMilliseconds)
}
