import { writeNote } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, useEffect, useRef, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { saveJSON } from '../parts/save-file.js'
import { ConditionSign } from '../parts/sign.js'
import { useFilter } from '../state/address.js'
import { call, route } from '../state/calls.js'
import { withEvents } from '../state/cluster.js'
import { useCluster, useStore } from '../state/store.js'
import { severities } from '../words/conditions.js'
import { counted } from '../words/numbers.js'
import { clock, day } from '../words/times.js'
import { EventTimes } from './event-times.js'

/** @type {{ severity: ClusterEventSeverity | '', label: string }[]} */
const choices = [{ severity: '', label: 'All' }, { severity: 'warning', label: 'Warnings' }, { severity: 'error', label: 'Errors' }]

export function Events() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [about, setAbout] = useFilter('about')
  const [severity, setSeverity] = useFilter('severity')
  const { events, more, isAll } = useHistory(cluster.events)
  const nodes = new Map(cluster.status?.nodes.map(node => [node.id, node.name]))
  const wanted = about.toLowerCase()
  const shown = events.filter(event => (!severity || event.severity === severity)
    && [event.sentence, event.cause, event.machine, event.user, nodes.get(event.node ?? -1)].join('\n').toLowerCase().includes(wanted))
  const end = useSight(more, shown.length)
  return h(Page, {
    title: 'Events', isFull: true, shell: 'apus events --follow',
    actions: [[writeNote(session), { label: 'Save as JSON', run: () => saveJSON('events.json', shown) }]],
  },
    h(Heading, { title: 'Events' }),
    h('div.toolbar',
      h('input.input', {
        type: 'search', placeholder: 'Text, VM, node or user', 'aria-label': 'Filter', value: about,
        onChange: event => setAbout(event.target.value),
      }),
      h('span.choice', { role: 'group', 'aria-label': 'Severity' }, choices.map(({ severity: choice, label }) =>
        h('button', { key: choice, 'aria-pressed': choice === severity, onClick: () => setSeverity(choice) },
          choice && h(ConditionSign, { is: severities[choice] }), label)))),
    h(EventTimes, { events: shown }),
    h('div.scroll', { tabIndex: 0, role: 'region', 'aria-label': 'Events' },
      h('table.log',
        heads({ Time: '', Event: '', Node: 'less', Cause: 'less' }),
        h('tbody', shown.flatMap((event, index) => [
          isNewDay(event, shown[index - 1]) && h('tr.day', { key: `day-${event.id}` },
            h('th', { colSpan: 4, scope: 'rowgroup' }, day(event.time))),
          h(EventRow, { key: event.id, event, node: nodes.get(event.node ?? -1) }),
        ]))),
      h('p.end', { ref: end }, isAll ? 'No older events.' : 'Loading older events…')),
    h('p.foot', h('span', { role: 'status' }, counted(shown.length, 'event'))))
}

/** @param {ClusterEvent} event @param {ClusterEvent | undefined} before */
const isNewDay = (event, before) => !before || day(event.time) !== day(before.time)

/** @param {{ event: ClusterEvent, node?: string }} props */
function EventRow({ event, node }) {
  const who = event.user && !event.cause?.includes(event.user) && `by ${event.user}`
  return h('tr',
    h('td.quiet', clock(event.time)),
    h('td', h(ConditionSign, { is: severities[event.severity] }), ' ', h('bdi', event.sentence)),
    h('td.less', node ?? '-'),
    h('td.quiet.less', h('bdi', [event.cause, who].filter(Boolean).join(', '))))
}

/**
 * New events come with the stream; older ones are read when somebody scrolls down to them.
 * @param {ClusterEvent[]} latest
 */
function useHistory(latest) {
  const [older, setOlder] = useState(/** @type {ClusterEvent[]} */ ([]))
  const [isAll, setAll] = useState(false)
  const isBusy = useRef(false)
  const events = older.length ? withEvents(latest, older) : latest
  const more = async () => {
    if (isBusy.current || isAll) return
    isBusy.current = true
    const oldest = events[events.length - 1]?.id ?? 0
    const found = await call('GET', route('cluster', 'events', 'before', String(oldest))).catch(() => [])
    isBusy.current = false
    if (found.length) setOlder(older => withEvents(older, found))
    else setAll(true)
  }
  return { events, more, isAll }
}

/**
 * Acts whenever an element is in sight, and again while it stays so.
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
