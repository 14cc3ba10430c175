import { writeNote } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, memo, useEffect, useRef } from '../parts/element.js'
import { EventDetails } from '../parts/event-details.js'
import { Heading, heads } from '../parts/heading.js'
import { LogFilterBar, useLogFilter } from '../parts/log-filter.js'
import { linked } from '../parts/message.js'
import { saveJSON } from '../parts/save-file.js'
import { ConditionSign } from '../parts/sign.js'
import { exportButton } from '../parts/table.js'
import { pageOf, withQuery } from '../state/address.js'
import { eventSearch, useEvents } from '../state/event-search.js'
import { queryOf } from '../state/log-filter.js'
import { allEvents } from '../state/log-pages.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { severities } from '../words/conditions.js'
import { eventRecord } from '../words/events.js'
import { counted } from '../words/numbers.js'
import { clock, day } from '../words/times.js'
import { EventTimes } from './event-times.js'

const severityLabels = { '': 'All', warning: 'Warnings and errors', error: 'Errors' }

/** The event log. The node searches its whole archive. */
export function Events() {
  const members = useStore(state => state.cluster.status?.nodes)
  const session = useStore(state => state.session)
  const [filter, setFilter] = useLogFilter()
  const { events, isComplete, problem, loadOlder } = useEvents(filter)
  const shown = events ?? []
  const nodeOf = (/** @type {ClusterEvent} */ event) => members?.find(({ id }) => id === event.node)?.name
  const end = useSight(loadOlder, events)
  const auditPage = withQuery(pageOf('audit'), queryOf({ ...filter, about: '', severity: '' }))
  return h(Page, {
    title: 'Events', isFull: true, shell: 'apus events --follow',
    actions: [[
      writeNote(session), { label: 'Open audit log', to: auditPage, reason: refusal(session, 'administrator') },
      { label: 'Save as JSON', run: () => saveJSON('events.json', shown) },
    ]],
  },
    h(Heading, { title: 'Events' }),
    h(LogFilterBar, { filter, set: setFilter, example: 'Message, change or cause' },
      h('label', h('span', 'Severity'),
        h('select.input', { 'aria-label': 'Severity', value: filter.severity, onChange: event => setFilter({ severity: event.target.value }) },
          Object.entries(severityLabels).map(([value, label]) => h('option', { key: value, value }, label))))),
    problem && h('p.bad.log-problem', { role: 'alert' }, 'The events cannot be updated. ', linked(problem)),
    h(EventTimes, { events: shown, until: filter.until }),
    h('div.scroll', { tabIndex: 0, role: 'region', 'aria-label': 'Events' },
      shown.length > 0 && h('table.log',
        heads({ Time: '', Event: '', Node: 'less', User: 'less' }),
        h('tbody', shown.flatMap((event, index) => [
          isNewDay(event, shown[index - 1]) && h('tr.day', { key: `day-${event.id}` },
            h('th', { colSpan: 4, scope: 'rowgroup' }, day(event.time))),
          h(EventRow, { key: event.id, event, node: nodeOf(event), search: filter.about }),
        ]))),
      h('p.end', { ref: end }, isComplete ? shown.length ? 'No older events.' : 'No events match the filter.'
        : !problem ? events ? 'Loading older events…' : 'Loading…'
        : events && h('button.button.is-slim', { onClick: loadOlder }, 'Load older events'))),
    h('p.foot',
      h('span', { role: 'status' }, events && `${isComplete ? '' : 'The newest '}${counted(shown.length, 'event')}`),
      exportButton({
        name: 'events', rows: isComplete ? shown : () => allEvents(eventSearch(filter)), record: event => eventRecord(event, nodeOf(event)),
      })))
}

/** @param {ClusterEvent} event @param {ClusterEvent | undefined} before */
const isNewDay = (event, before) => !before || new Date(event.time).toDateString() !== new Date(before.time).toDateString()

/** @type {Component<{ event: ClusterEvent, node?: string, search: string }>} */
const EventRow = memo(({ event, node, search }) => h('tr',
  h('td.quiet', clock(event.time)),
  h('td', h(ConditionSign, { is: severities[event.severity] }), h('bdi', event.sentence), h(EventDetails, { event, search }),
    event.user && h('p.cause.on-phone', 'User: ', h('bdi', event.user))),
  h('td.less', node ?? '-'),
  h('td.less', event.user ? h('bdi', event.user) : h('span.quiet', '-'))))

/**
 * Calls a function when an element scrolls into view, and again for each new value of `again` while it stays there.
 * @param {() => void} act
 * @param {unknown} again
 */
function useSight(act, again) {
  const place = useRef(/** @type {Element | null} */ (null))
  const latest = useRef(act)
  latest.current = act
  useEffect(() => {
    const observer = new IntersectionObserver(([entry]) => { if (entry.isIntersecting) latest.current() })
    if (place.current) observer.observe(place.current)
    return () => observer.disconnect()
  }, [again])
  return place
}
