import { replace, useAddress, withQuery } from '../state/address.js'
import { volumesOf } from '../state/disks.js'
import { filterIn, localTime, noFilter, periods, queryOf } from '../state/log-filter.js'
import { displayNameOf, nameOf, sortedMachines } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { h, memo, useEffect, useId, useRef, useState } from './element.js'

/** @typedef {import('../state/log-filter.js').LogFilter} LogFilter */

/** Each search is a request, so it waits for a pause in typing. */
const typingPause = 400

/**
 * The filter in the URL, and a function that changes some of its fields.
 * @returns {[LogFilter, (part: Partial<LogFilter>) => void]}
 */
export const useLogFilter = () => [filterIn(useAddress().query), part => {
  const [page, query] = location.hash.split('?')
  replace(withQuery(page, queryOf({ ...filterIn(new URLSearchParams(query)), ...part })))
}]

/**
 * The fields that filter a log by text, object, user and time.
 * @param {{ filter: LogFilter, set: (part: Partial<LogFilter>) => void, example: string, children?: ReactNode }} props
 *   example: the placeholder of the text field; children: further controls
 */
export function LogFilterBar({ filter, set, example, children }) {
  const objects = useId()
  const [wantsRange, setWantsRange] = useState(false)
  const isRange = !periods.has(filter.since) && Boolean(wantsRange || filter.since || filter.until)
  /** @param {'about' | 'object' | 'user'} key @param {string} label @param {Attributes} attributes */
  const text = (key, label, attributes) => h('label', { className: `by-${key}` }, h('span', label),
    h(DelayedInput, { value: filter[key], set: value => set({ [key]: value }), attributes: { type: 'search', spellCheck: false, ...attributes } }))
  /** @param {'since' | 'until'} key @param {string} label @param {number} offset in milliseconds */
  const time = (key, label, offset) => h('label', h('span', label),
    h(DelayedInput, {
      value: localTime(filter[key]), attributes: { type: 'datetime-local', max: '9999-12-31T23:59' },
      set: value => set({ [key]: value && new Date(Date.parse(value) + offset).toISOString() }),
    }))
  /** @param {string} choice */
  const choosePeriod = choice => {
    setWantsRange(choice === 'range')
    set({ since: choice === 'range' ? '' : choice, until: '' })
  }
  return h('div.log-filter', { role: 'search' },
    text('about', 'Text', { placeholder: example }),
    text('object', 'Object', { placeholder: 'VM, node, volume', list: objects }),
    h(ObjectNames, { id: objects }),
    text('user', 'User', { placeholder: 'Any' }),
    h('label', h('span', 'Time'),
      h('select.input', { 'aria-label': 'Time', value: isRange ? 'range' : filter.since, onChange: event => choosePeriod(event.target.value) },
        h('option', { value: '' }, 'Any time'),
        [...periods].map(([value, { label }]) => h('option', { key: value, value }, label)),
        h('option', { value: 'range' }, 'Custom range'))),
    children,
    // The range includes all of its last minute.
    isRange && h('div.time-range', time('since', 'From', 0), time('until', 'To', 59_999)),
    Object.values(filter).some(Boolean) && h('button.button', { onClick: () => { setWantsRange(false); set(noFilter) } }, 'Clear filter'))
}

/** Suggests the objects that exist. A log also has entries about others, so the field accepts any name. */
const ObjectNames = memo((/** @type {{ id: string }} */ { id }) => {
  const cluster = useCluster()
  return h('datalist', { id },
    [...cluster.nodes.keys()].map(name => h('option', { key: `node ${name}`, value: name }, 'Node')),
    volumesOf(cluster).map(({ id, label }) => h('option', { key: `volume ${id}`, value: label }, 'Volume')),
    sortedMachines(cluster).map(vm => h('option', { key: nameOf(vm), value: nameOf(vm) }, `VM ${displayNameOf(vm)}`)))
})

/**
 * An input that reports its text after a pause in typing, on Enter, and when it loses the focus.
 * @param {{ value: string, set: (value: string) => void, attributes: Attributes }} props
 */
function DelayedInput({ value, set, attributes }) {
  const [typed, setTyped] = useState(value)
  const reported = useRef(value)
  const report = () => { if (typed !== reported.current) set(reported.current = typed) }
  useEffect(() => { if (value !== reported.current) setTyped(reported.current = value) }, [value])
  useEffect(() => {
    const timer = setTimeout(report, typingPause)
    return () => clearTimeout(timer)
  }, [typed])
  return h('input.input', {
    ...attributes, value: typed, onChange: event => setTyped(event.target.value), onBlur: report,
    onKeyDown: event => { if (event.key === 'Enter') report() },
  })
}
