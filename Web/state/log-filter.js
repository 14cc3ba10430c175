// The filter of the event log and the audit log. It is stored in the URL, so that you can bookmark and send a search.

/**
 * @typedef {object} LogFilter an empty field matches everything
 * @property {string} about words of the text
 * @property {string} object
 * @property {string} user
 * @property {string} since an ISO 8601 time, or a key of `periods`
 * @property {string} until an ISO 8601 time
 * @property {string} severity the lowest severity of an event
 */

/** @type {LogFilter} */
export const noFilter = { about: '', object: '', user: '', since: '', until: '', severity: '' }

/** @type {Map<string, { label: string, hours: number }>} */
export const periods = new Map([
  ['1h', { label: 'Last hour', hours: 1 }], ['24h', { label: 'Last 24 hours', hours: 24 }],
  ['7d', { label: 'Last 7 days', hours: 7 * 24 }], ['30d', { label: 'Last 30 days', hours: 30 * 24 }],
])

/** @param {string} text */
const isTime = text => /^\d{4}-\d\d-\d\d/.test(text) && !Number.isNaN(Date.parse(text))

/**
 * Reads the filter from a URL. An invalid value is dropped, so the form shows exactly the filter that applies.
 * @param {URLSearchParams} query
 * @returns {LogFilter}
 */
export function filterIn(query) {
  const [about, object, user, since, until, severity] = Object.keys(noFilter).map(key => query.get(key) ?? '')
  return {
    about, object, user, since: periods.has(since) || isTime(since) ? since : '', until: isTime(until) ? until : '',
    severity: ['warning', 'error'].includes(severity) ? severity : '',
  }
}

/** @param {Partial<LogFilter>} filter */
export const queryOf = filter => new URLSearchParams(Object.entries(filter).filter(([, value]) => value))

/**
 * The fields that the searches of both logs have.
 * @param {LogFilter} filter
 */
export function searchOf({ about, object, user, since, until }, now = Date.now()) {
  const hours = periods.get(since)?.hours
  const time = (/** @type {string | number} */ value) => value === '' ? undefined : new Date(value).toISOString()
  return {
    text: about.trim() || undefined, object: object.trim() || undefined, user: user.trim() || undefined,
    since: time(hours ? now - hours * 3_600_000 : since), until: time(until),
  }
}

/**
 * The value of a `datetime-local` input for a time.
 * @param {string} time empty for none
 */
export function localTime(time) {
  const date = new Date(time)
  return time && new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16)
}
