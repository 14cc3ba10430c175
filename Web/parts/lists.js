import { severities } from '../words/conditions.js'
import { moment } from '../words/times.js'
import { h } from './element.js'
import { ConditionSign, Sign } from './sign.js'

/** @param {{ events: ClusterEvent[] }} props */
export const EventList = ({ events }) => events.length === 0 ? h('p.quiet', 'No events.')
  : h('ul.events', events.map(({ id, time, severity, sentence }) => h('li', { key: id },
    h('time', moment(time)), h('span', h(ConditionSign, { is: severities[severity] })), h('bdi', sentence))))

/**
 * What is wrong, why, and what to do.
 * @param {{ items: import('../state/complaints.js').Complaint[] }} props
 */
export const ComplaintList = ({ items }) =>
  h('ul.complaints', items.map((item, index) => h('li', { key: index, className: `is-${item.tone}` },
    h('span', h(Sign, { name: item.tone, tone: item.tone, word: item.tone === 'bad' ? 'Error' : item.tone === 'unknown' ? 'Unknown' : 'Warning' })),
    h('p', h('b', item.what), item.why && ' ', item.why),
    item.to && h('a.button.is-slim', { href: item.to }, `Open ${item.open}`))))

/**
 * The server's warnings about a change, each shown once.
 * @param {{ warnings?: string[] }} props
 */
export function WarningList({ warnings }) {
  /** @type {import('../state/complaints.js').Complaint[]} */
  const items = [...new Set(warnings)].map(what => ({ tone: 'warning', what }))
  return items.length === 0 ? null : h('div.warnings', { role: 'status' }, h(ComplaintList, { items }))
}
