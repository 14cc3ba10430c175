import { h } from '../parts/element.js'
import { moment } from '../words/times.js'

const columns = 84

/** @type {ClusterEventSeverity[]} */
const severities = ['information', 'warning', 'error']

/**
 * How many events there were when, as far back as they are shown.
 * @param {{ events: ClusterEvent[], until: string }} props events: the newest first; until: the end of the axis, or empty for now
 */
export function EventTimes({ events, until }) {
  const from = events[events.length - 1]?.time
  const to = Math.min(Date.now(), until ? Date.parse(until) : Infinity)
  if (events.length < 2 || to <= from) return null
  const counts = Array.from({ length: columns }, () => ({ information: 0, warning: 0, error: 0 }))
  for (const { time, severity } of events) {
    counts[Math.max(0, Math.min(columns - 1, Math.floor(columns * (time - from) / (to - from))))][severity]++
  }
  const most = Math.max(...counts.map(count => count.information + count.warning + count.error))
  return h('div.less', { 'aria-hidden': true },
    h('div.times', counts.map((count, index) => h('i', { key: index }, severities.map(severity =>
      h('b', { key: severity, className: severity, style: { height: `${100 * count[severity] / most}%` } }))))),
    h('p.ruler', h('span', moment(from)), h('span', until ? moment(to) : 'now')))
}
