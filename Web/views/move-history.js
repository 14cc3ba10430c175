import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { useMigrations } from '../state/calls.js'
import { hadName, nameOf } from '../state/machines.js'
import { bad, good, stopped } from '../words/conditions.js'
import { bytes, counted } from '../words/numbers.js'
import { duration, durationOrNone, moment } from '../words/times.js'

/** @type {Record<MigrationOutcome, Condition>} */
const outcomes = { completed: good('Completed'), failed: bad('Failed'), cancelled: stopped('Canceled'), lost: bad('Memory lost') }

/**
 * The finished migrations of a VM.
 * @param {{ machine: VMStatus }} props
 */
export function MoveHistory({ machine }) {
  const { answer: migrations, problem } = useMigrations(machine.epoch)
  if (!migrations) return h('p.quiet', linked(problem) ?? 'Loading…')
  const records = migrations.flatMap(migration => migration.record ?? [])
    .filter(record => record.order.vm === nameOf(machine) && hadName(machine, record.startedAt))
  if (!records.length) return h('p.quiet', `No migration of ${nameOf(machine)} is recorded.`)
  return h('section',
    h('h2.subhead', 'Migration history'),
    h('table',
      heads({
        Time: '', Path: '', Type: 'less', Duration: 'number less', Downtime: 'number', 'Network outage': 'number less', Transferred: 'number less', Result: '',
      }),
      h('tbody', records.map(record => h('tr', { key: record.id },
        h('td', moment(record.startedAt)),
        h('td', `${record.source} → ${record.order.site ? `${record.order.site}/` : ''}${record.order.destination}`),
        h('td.less', record.order.kind === 'live' ? 'Live' : 'Quick'),
        h('td.number.less', duration(record.totalMilliseconds)),
        h('td.number', durationOrNone(record.blackoutMilliseconds)),
        h('td.number.less', durationOrNone(record.visibleGapMilliseconds)),
        h('td.number.less', `${bytes(record.transferredBytes)} in ${counted(record.passes, 'pass', 'passes')}`),
        h('td', { title: record.message }, h(ConditionText, { is: outcomes[record.outcome] })))))))
}
