import { causeOf, leadingChanges } from '../words/events.js'
import { grouped } from '../words/numbers.js'
import { h, together, useState } from './element.js'

const changesShown = 5

/**
 * What an event changed, and its cause.
 * @param {{ event: ClusterEvent, search?: string }} props search: the words that the user looks for
 */
export function EventDetails({ event, search = '' }) {
  const [changes, cause] = [event.changes ?? [], causeOf(event)]
  const [showsAll, setShowsAll] = useState(false)
  const shown = showsAll ? changes : leadingChanges(changes, search, changesShown)
  return together(
    shown.length > 0 && h('div.changes', shown.map((change, index) => h('p', { key: index }, h(Change, { change }))),
      shown.length < changes.length && h('button.remedy', { onClick: () => setShowsAll(true) }, `Show all ${grouped(changes.length)} changes`)),
    cause && h('p.cause', 'Cause: ', h('bdi', cause)))
}

/** @param {{ change: import('../words/events.js').SettingChange }} props */
const Change = ({ change: { setting, old, new: now } }) => together(
  h('bdi', setting), ': ',
  old === undefined ? now === undefined ? 'changed' : 'added ' : now === undefined && 'removed ',
  old !== undefined && h('del', h('bdi', old)),
  old !== undefined && now !== undefined && ' → ',
  now !== undefined && h('ins', h('bdi', now)))
