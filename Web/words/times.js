/** @param {Intl.DateTimeFormatOptions} options */
const format = options => new Intl.DateTimeFormat('en-GB', options).format

const hour = format({ hour: '2-digit', minute: '2-digit' })
const second = format({ hour: '2-digit', minute: '2-digit', second: '2-digit' })
const weekday = format({ weekday: 'short' })
const date = format({ day: 'numeric', month: 'short' })
const longDay = format({ weekday: 'long', day: 'numeric', month: 'long' })
const longDate = format({ day: 'numeric', month: 'long', year: 'numeric' })

/**
 * 14:31:44
 * @param {number | string} time
 */
export const clock = time => second(new Date(time))

/**
 * As short as it can be told apart: 14:31, Mon 14:31, 9 Dec 14:31.
 * @param {number | string} time
 */
export function moment(time, now = Date.now()) {
  const then = new Date(time)
  const days = daysBetween(then, new Date(now))
  if (days === 0) return hour(then)
  return `${days > 0 && days < 7 ? weekday(then) : date(then)} ${hour(then)}`
}

/**
 * The label of a time axis: 9 Dec at midnight, otherwise 14:30.
 * @param {number} time
 */
export const tickLabel = time => (new Date(time).setHours(0, 0, 0, 0) === time ? date : hour)(new Date(time))

/**
 * Today, Tuesday 22 December.
 * @param {number | string} time
 */
export function day(time, now = Date.now()) {
  const days = daysBetween(new Date(time), new Date(now))
  const name = longDay(new Date(time))
  return days === 0 ? `Today, ${name}` : days === 1 ? `Yesterday, ${name}` : name
}

/**
 * 22 March 2027, for what lies far away.
 * @param {string} time
 */
export const dateOf = time => longDate(new Date(time))

/** @param {Date} then @param {Date} now */
const daysBetween = (then, now) => Math.round((new Date(now).setHours(0, 0, 0, 0) - new Date(then).setHours(0, 0, 0, 0)) / 864e5)

/**
 * 164 ms, 3.9 s, 1 min 14 s, 2 h 5 min, 12 days.
 * @param {number} milliseconds
 */
export function duration(milliseconds) {
  if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`
  if (milliseconds < 9950) return `${Math.round(milliseconds / 100) / 10} s`
  const seconds = Math.round(milliseconds / 1000)
  if (seconds < 60) return `${seconds} s`
  if (seconds < 3600) return two(seconds, 60, 'min', 's')
  if (seconds < 172800) return two(Math.round(seconds / 60), 60, 'h', 'min')
  return `${Math.round(seconds / 86400)} days`
}

/**
 * The time since a start, in one unit: 5 min, 3 h, 12 days.
 * @param {number} milliseconds
 */
export function uptime(milliseconds) {
  const minutes = Math.max(0, Math.floor(milliseconds / 60_000))
  return minutes < 120 ? `${minutes} min` : minutes < 2880 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} days`
}

/** @param {number | undefined} milliseconds */
export const durationOrNone = milliseconds => milliseconds === undefined ? '-' : duration(milliseconds)

/** @param {number} count @param {number} size @param {string} large @param {string} small */
const two = (count, size, large, small) =>
  `${Math.floor(count / size)} ${large}${count % size ? ` ${count % size} ${small}` : ''}`

/**
 * In 5 days, in 3 weeks, in 4 months: no more than is known.
 * @param {string} time
 */
export function ahead(time, now = Date.now()) {
  const days = Math.round((Date.parse(time) - now) / 864e5)
  if (days < 1) return 'today'
  const [count, unit] = days < 14 ? [days, 'day'] : days < 60 ? [Math.round(days / 7), 'week'] : [Math.round(days / 30), 'month']
  return `in ${count} ${unit}${count === 1 ? '' : 's'}`
}
