import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { eventsAbout, pageOf, withQuery } from '../state/address.js'
import { useMigrations } from '../state/calls.js'
import { queryOf } from '../state/log-filter.js'
import { displayNameOf, hadName, nameOf } from '../state/machines.js'
import { bad, good, stopped } from '../words/conditions.js'
import { bytes, counted } from '../words/numbers.js'
import { duration, durationOrNone, moment } from '../words/times.js'

/** @type {Record<MigrationOutcome, Condition>} */
const outcomes = { completed: good('Completed'), failed: bad('Failed'), cancelled: stopped('Canceled'), lost: bad('Memory lost') }

/** @param {MigrationRecord} record */
const starterOf = ({ requestedBy }) => requestedBy === '' ? '(cluster)' : requestedBy

/**
 * The events of the VM from a minute before a migration until a minute after it.
 * @param {MigrationRecord} record
 */
function eventsDuring({ order, startedAt, totalMilliseconds }) {
  const time = (/** @type {number} */ offset) => new Date(Date.parse(startedAt) + offset).toISOString()
  return withQuery(pageOf('events'), queryOf({ object: order.vm, since: time(-60_000), until: time(totalMilliseconds + 60_000) }))
}

/** @param {MigrationRecord} record */
const migrationRecord = record => ({
  VM: record.order.vm, Started: record.startedAt, 'Started by': starterOf(record), From: record.source, To: record.order.destination,
  Site: record.order.site, Type: record.order.kind, 'Duration (ms)': record.totalMilliseconds, 'Downtime (ms)': record.blackoutMilliseconds,
  'Network outage (ms)': record.visibleGapMilliseconds, 'Transferred (bytes)': record.transferredBytes, Passes: record.passes,
  Result: record.outcome, Message: record.message,
})

/**
 * The finished migrations of a VM.
 * @param {{ machine: VMStatus }} props
 */
export function MoveHistory({ machine }) {
  const { answer: migrations, problem } = useMigrations(machine.epoch)
  if (!migrations) return h('p.quiet', linked(problem) ?? 'Loading…')
  const records = migrations.flatMap(migration => migration.record ?? [])
    .filter(record => record.order.vm === nameOf(machine) && hadName(machine, record.startedAt))
  if (!records.length) return h('p.quiet', `No migration of ${displayNameOf(machine)} is recorded.`)
  return h('section',
    h('h2.subhead', 'Migration history', h('a', { href: eventsAbout(nameOf(machine)) }, 'Events with causes')),
    table({ name: `migrations of ${nameOf(machine)}`, rows: records, record: migrationRecord },
      heads({
        Time: '', Path: '', 'Started by': 'less', Type: 'less', Duration: 'number less', Downtime: 'number', 'Network outage': 'number less',
        Transferred: 'number less', Result: '',
      }),
      h('tbody', records.map(record => h('tr', { key: record.id },
        h('td', h('a', { href: eventsDuring(record), title: 'Show the events and the cause of this migration' }, moment(record.startedAt))),
        h('td', `${record.source} → ${record.order.site ? `${record.order.site}/` : ''}${record.order.destination}`),
        h('td.less', h('bdi', starterOf(record) ?? '-')),
        h('td.less', record.order.kind === 'live' ? 'Live' : 'Quick'),
        h('td.number.less', duration(record.totalMilliseconds)),
        h('td.number', durationOrNone(record.blackoutMilliseconds)),
        h('td.number.less', durationOrNone(record.visibleGapMilliseconds)),
        h('td.number.less', `${bytes(record.transferredBytes)} in ${counted(record.passes, 'pass', 'passes')}`),
        h('td', { title: record.message }, h(ConditionText, { is: outcomes[record.outcome] })))))))
}
