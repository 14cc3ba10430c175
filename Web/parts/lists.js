import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { inConsole } from '../words/commands.js'
import { severities } from '../words/conditions.js'
import { moment } from '../words/times.js'
import { h, useContext, useEffect, useRef } from './element.js'
import { EventDetails } from './event-details.js'
import { RemedyContext, RemedyControl, remediesIn, withCode } from './message.js'
import { ConditionSign, Sign } from './sign.js'

/** @param {{ events: ClusterEvent[] }} props */
export const EventList = ({ events }) => events.length === 0 ? h('p.quiet', 'No events.')
  : h('ul.events', events.map(event => h('li', { key: event.id },
    h('time', moment(event.time)), h('span', h(ConditionSign, { is: severities[event.severity] })),
    h('div', h('bdi', event.sentence), ' ', event.user && h('small.quiet', 'User: ', h('bdi', event.user)), h(EventDetails, { event })))))

/** @type {Partial<Record<Tone, string>>} */
const toneWords = { bad: 'Error', unknown: 'Unknown', quiet: 'Notice' }

/**
 * What is wrong, what else it affects, and what to do.
 * @param {{ items: import('../state/complaints.js').Complaint[] }} props
 */
export const ComplaintList = ({ items }) => h('ul.complaints', items.map((item, index) => h(Banner, { key: index, item })))

/** @param {{ item: import('../state/complaints.js').Complaint }} props */
function Banner({ item: { tone, what, why = '', effects = [], to, open, vm, warningID } }) {
  const mayAcknowledge = useStore(state => !refusal(state.session, 'administrator'))
  const actions = useContext(RemedyContext)
  const remedies = [what, why].flatMap(text => remediesIn(text, vm))
  return h('li', { className: `is-${tone}` },
    h('span', h(Sign, { name: tone === 'quiet' ? 'mark' : tone, tone, word: toneWords[tone] ?? 'Warning' })),
    h('p', h('b', withCode(inConsole(what))), ' ', withCode([...effects, why].map(inConsole).join(' '))),
    h('div.remedies',
      remedies.map((remedy, index) => h(RemedyControl, { key: index, remedy, className: 'button is-slim' },
        remedy.isView ? `Open ${remedy.label}` : remedy.label)),
      to && remedies.length === 0 && h('a.button.is-slim', { href: to }, `Open ${open}`),
      warningID && mayAcknowledge && actions && h('button.button.is-slim', { onClick: () => actions.acknowledge(warningID, what) }, 'Acknowledge…')))
}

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
