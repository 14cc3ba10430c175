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

/**
 * The time range on which a usage history opens. It is the shortest range that includes all data of the last day. Without such data,
 * it is the shortest range that includes the newest value.
 * @param {LoadHistory[]} histories of the last day and of the longest range
 * @param {number[]} ranges in hours, shortest first
 */
export function fittingHours(histories, ranges) {
  const [day, longest] = histories.map(({ curves, stepSeconds }) =>
    curves.flatMap(({ values }) => values.flatMap((value, index) => value < 0 ? [] : (values.length - index) * stepSeconds / 3600)))
  const age = day.length ? Math.max(...day) : longest.length ? Math.min(...longest) : 0
  return ranges.find(hours => hours >= age) ?? ranges[ranges.length - 1]
}
