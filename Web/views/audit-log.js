import { Page } from '../frame/page.js'
import { h, useMemo, useRef, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { LogFilterBar, useLogFilter } from '../parts/log-filter.js'
import { linked } from '../parts/message.js'
import { exportButton } from '../parts/table.js'
import { pageOf, withQuery } from '../state/address.js'
import { call, route, useAnswer } from '../state/calls.js'
import { queryOf, searchOf } from '../state/log-filter.js'
import { allAuditRecords, largestPage } from '../state/log-pages.js'
import { counted } from '../words/numbers.js'
import { clock, dateOf, moment } from '../words/times.js'

const pageSize = 200
const path = route('audit', 'search')

/** Who changed something or read guest data. A search reads the logs of all nodes, so it is repeated only on request. */
export function AuditLog() {
  const [filter, setFilter] = useLogFilter()
  const [refreshes, setRefreshes] = useState(0)
  const key = String(queryOf(filter))
  const search = useMemo(() => searchOf(filter), [key, refreshes])
  const [extended, setExtended] = useState({ key, limit: pageSize })
  const limit = extended.key === key ? extended.limit : pageSize
  /** @type {Answer<AuditReport>} */
  const { answer, problem } = useAnswer(path, refreshes, { ...search, limit })
  // The shown records stay while older ones load, which keeps the scroll position.
  const last = useRef({ key, answer })
  if (answer || last.current.key !== key) last.current = { key, answer }
  const records = last.current.answer?.records ?? []
  const hasOlder = records.length >= limit
  const all = () => allAuditRecords(page => call('POST', path, { ...search, ...page }))
  return h(Page, {
    title: 'Audit log', shell: 'apus audit',
    actions: [[
      { label: 'Refresh', run: () => setRefreshes(refreshes + 1) },
      { label: 'Open event log', to: withQuery(pageOf('events'), queryOf({ ...filter, about: '' })) },
    ]],
  },
    h(Heading, { title: 'Audit log', note: 'Requests that changed something, or that read guest data or secrets. The event log has the old and new values.' }),
    h(LogFilterBar, { filter, set: setFilter, example: 'Action, address or result' }),
    problem && h('p.bad', { role: 'alert' }, linked(problem)),
    h(WarningList, { warnings: answer?.warnings }),
    records.length > 0 && h('p.list-summary',
      h('span.quiet', { role: 'status' }, `${hasOlder ? 'The newest ' : ''}${counted(records.length, 'record')}`),
      exportButton({ name: 'audit log', rows: answer && !hasOlder ? records : all, record: auditRecord })),
    records.length > 0 && h('table.audit.stacked', heads({ 'Action and object': '', Time: '', User: '', Node: '', Result: '' }),
      h('tbody', records.map((record, index) => h(Row, { key: index, record })))),
    !answer ? !problem && h('p.quiet', 'Loading…') : records.length === 0 && h('p.quiet', 'No records match the filter.'),
    hasOlder && h('p.after', limit >= largestPage ? 'To see older records, select a time range.'
      : h('button.button', { onClick: () => setExtended({ key, limit: Math.min(2 * limit, largestPage) }) }, 'Show older records')))
}

/** @param {import('../state/log-pages.js').AuditRecord} record */
const auditRecord = ({ time, user, address, node, action, object, request, result }) =>
  ({ Time: time, User: user, Address: address, Node: node, Action: action, Object: object, Request: request, Result: result })

/** @param {{ record: import('../state/log-pages.js').AuditRecord }} props */
const Row = ({ record: { time, user, address, node, action, object, request, result } }) => h('tr',
  h('td', h('bdi', action), object && h('p', h('b', h('bdi', object))), h('p.small.quiet.less', request)),
  h('td', { 'data-title': 'Time' }, h('time', { dateTime: time, title: `${dateOf(time)}, ${clock(time)}` }, moment(time))),
  h('td', { 'data-title': 'User' }, h('bdi', user), h('p.small.quiet', address)),
  h('td', { 'data-title': 'Node' }, node),
  h('td', { 'data-title': 'Result' }, result))
