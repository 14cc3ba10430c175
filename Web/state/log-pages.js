// Reads the event log and the audit log page by page. Both are ordered newest first.

/** The most entries that one request returns. */
export const largestPage = 5000

/** @typedef {{ events: ClusterEvent[], isComplete: boolean }} EventPages isComplete: no older event matches */
/** @typedef {AuditReport['records'][number]} AuditRecord */

/**
 * Adds the newest page of a repeated search. The known events are dropped if there can be a gap between them and the page.
 * @param {EventPages | undefined} known
 * @param {ClusterEvent[]} page
 * @param {number} limit
 * @returns {EventPages}
 */
export function withNewest(known, page, limit) {
  const oldest = page[page.length - 1]
  if (page.length < limit || !known?.events.some(({ id }) => id === oldest.id)) return { events: page, isComplete: page.length < limit }
  return { ...known, events: [...page, ...known.events.filter(({ id }) => id < oldest.id)] }
}

/**
 * Reads all matching events.
 * @param {(page: { before?: number, limit: number }) => Promise<ClusterEvent[]>} search
 */
export async function allEvents(search, limit = largestPage) {
  /** @type {ClusterEvent[]} */
  const events = []
  for (;;) {
    const page = await search({ before: events[events.length - 1]?.id, limit })
    events.push(...page)
    if (page.length < limit) return events
  }
}

/**
 * Reads all matching audit records. They have no IDs, so each page starts again at the time of the oldest known record.
 * @param {(page: { until?: string, limit: number }) => Promise<AuditReport>} search
 * @throws if a whole page has one time, because the next page would be the same
 */
export async function allAuditRecords(search, limit = largestPage) {
  /** @type {AuditRecord[]} */
  const records = []
  let boundary = Infinity
  for (;;) {
    const { records: page } = await search({ limit, ...boundary < Infinity && { until: new Date(boundary + 1).toISOString() } })
    const unknown = page.filter(({ time }) => Date.parse(time) <= boundary)
    if (page.length < limit) return [...records, ...unknown]
    const oldest = Date.parse(page[page.length - 1].time)
    if (oldest >= boundary) throw new Error('Too many records have the same time. Narrow the filter.')
    records.push(...unknown.filter(({ time }) => Date.parse(time) > oldest))
    boundary = oldest
  }
}
