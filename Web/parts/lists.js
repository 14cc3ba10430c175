import { severities } from '../words/conditions.js'
import { moment } from '../words/times.js'
import { h, useEffect, useRef } from './element.js'
import { ConditionSign, Sign } from './sign.js'

/** @param {{ events: ClusterEvent[] }} props */
export const EventList = ({ events }) => events.length === 0 ? h('p.quiet', 'No events.')
  : h('ul.events', events.map(({ id, time, severity, sentence }) => h('li', { key: id },
    h('time', moment(time)), h('span', h(ConditionSign, { is: severities[severity] })), h('bdi', sentence))))

/**
 * Formats the commands that a message encloses in backticks.
 * @param {string} text
 */
const withCode = text => text.split(/`([^`]+)`/).map((part, index) => index % 2 ? h('code', { key: index }, part) : part)

/**
 * What is wrong, why, and what to do.
 * @param {{ items: import('../state/complaints.js').Complaint[] }} props
 */
export const ComplaintList = ({ items }) =>
  h('ul.complaints', items.map((item, index) => h('li', { key: index, className: `is-${item.tone}` },
    h('span', h(Sign, { name: item.tone, tone: item.tone, word: item.tone === 'bad' ? 'Error' : item.tone === 'unknown' ? 'Unknown' : 'Warning' })),
    h('p', h('b', withCode(item.what)), item.why && ' ', item.why && withCode(item.why)),
    item.to && h('a.button.is-slim', { href: item.to }, `Open ${item.open}`))))

/**
 * The server's warnings about a change, each shown once.
 * @param {{ warnings?: string[] }} props
 */
export function WarningList({ warnings }) {
  /** @type {import('../state/complaints.js').Complaint[]} */
  const items = [...new Set(warnings)].map(what => ({ tone: 'warning', what }))
  const element = useRef(/** @type {HTMLElement | null} */ (null))
  // In a long form, the warnings can appear below the visible part.
  useEffect(() => { element.current?.scrollIntoView({ block: 'nearest' }) }, [items.length])
  return items.length === 0 ? null : h('div.warnings', { ref: element, role: 'status' }, h(ComplaintList, { items }))
}
