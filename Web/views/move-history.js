import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { ConditionText } from '../parts/sign.js'
import { bad, good, stopped } from '../words/conditions.js'
import { bytes, counted } from '../words/numbers.js'
import { duration, durationOrNone, moment } from '../words/times.js'

/** @type {Record<MigrationOutcome, Condition>} */
const outcomes = { completed: good('Completed'), failed: bad('Failed'), cancelled: stopped('Canceled'), lost: bad('Memory lost') }

const mostShown = 10

/**
 * Moves that ended, with what they cost.
 * @param {{ migrations: MigrationStatus[] }} props
 */
export function MoveHistory({ migrations }) {
  const records = migrations.flatMap(migration => migration.record ?? []).slice(0, mostShown)
  if (!records.length) return null
  return h('section',
    h('h2.subhead', 'Migration history'),
    h('table',
      heads({
        Time: '', Path: '', Type: '', Duration: 'number less', Downtime: 'number', 'Network outage': 'number less', Transferred: 'number less', Result: '',
      }),
      h('tbody', records.map(record => h('tr', { key: record.id },
        h('td', moment(record.startedAt)),
        h('td', `${record.source} → ${record.order.site ? `${record.order.site}/` : ''}${record.order.destination}`),
        h('td', record.order.kind === 'live' ? 'Live' : 'Quick'),
        h('td.number.less', duration(record.totalMilliseconds)),
        h('td.number', durationOrNone(record.blackoutMilliseconds)),
        h('td.number.less', durationOrNone(record.visibleGapMilliseconds)),
        h('td.number.less', `${bytes(record.transferredBytes)} in ${counted(record.passes, 'pass', 'passes')}`),
        h('td', { title: record.message }, h(ConditionText, { is: outcomes[record.outcome] })))))))
}
