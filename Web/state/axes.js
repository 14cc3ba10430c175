/**
 * The upper end of a value axis: a round number of at least `value`, whose half is also round.
 * @param {number} value greater than 0
 * @param {'binary' | 'bits'} scale `bits` is for bytes that are displayed as decimal bits
 */
export function axisTop(value, scale) {
  if (scale === 'binary') return 2 ** Math.ceil(Math.log2(value))
  const power = 10 ** Math.floor(Math.log10(value * 8))
  return ([1, 2, 5].find(factor => factor * power >= value * 8) ?? 10) * power / 8
}

const minute = 60_000
const stepMinutes = [15, 60, 6 * 60, 2 * 1440, 15 * 1440]

/**
 * Up to five round local times between two timestamps.
 * @param {number} start
 * @param {number} end
 */
export function timeTicks(start, end) {
  const step = stepMinutes.find(step => (end - start) / minute / step < 5) ?? 30 * 1440
  const ticks = []
  // Calendar arithmetic keeps the ticks round across a daylight saving change.
  for (let minutes = 0; ; minutes += step) {
    const time = new Date(start).setHours(0, minutes, 0, 0)
    if (!(time <= end)) return ticks
    if (time >= start) ticks.push(time)
  }
}
