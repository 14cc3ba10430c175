// Searchable selection from long lists, following the combobox pattern of WAI-ARIA.
import { isNamed, labelOf, matchingChoices } from '../state/choices.js'
import { grouped } from '../words/numbers.js'
import { reportEdit } from './edited.js'
import { h, together, useEffect, useId, useLayoutEffect, useRef, useState } from './element.js'
import { Sign } from './sign.js'

/** @typedef {import('../state/choices.js').Choice} Choice */

/**
 * @typedef {object} PickerProps
 * @property {string} label
 * @property {Choice[] | undefined} choices undefined while they load
 * @property {string} [hint]
 * @property {string} [placeholder] the text while nothing is selected
 * @property {string} [empty] the text if there are no choices
 */

const optionsShown = 100
const selectedShown = 12

/**
 * A row of a `.fields` list that selects any number of choices. `values` keeps the order of selection.
 * @param {PickerProps & { values: string[], set: (values: string[]) => void }} props
 */
export function MultiPicker({ values, set, ...props }) {
  const id = useId()
  const [showsAll, setShowsAll] = useState(false)
  const known = new Map(props.choices?.map(choice => [choice.value, choice]))
  /** @param {string[]} next */
  const setAndFocus = next => {
    set(next)
    const input = document.getElementById(id)
    reportEdit(input)
    input?.focus()
  }
  const shown = showsAll ? values : values.slice(0, selectedShown)
  return h(PickerField, { id, ...props },
    h(Combobox, {
      id, ...props, selected: new Set(values),
      pick: value => set(values.includes(value) ? values.filter(other => other !== value) : [...values, value]),
      pickAll: more => set([...new Set([...values, ...more])]),
    }),
    values.length > 0 && h('ul.picked', { 'aria-label': `Selected: ${props.label}` },
      shown.map(value => {
        const name = labelOf(known.get(value) ?? { value })
        return h('li.chip', { key: value },
          h('bdi', name), props.choices && !known.has(value) && h('small.warning', 'not found'),
          h('button', { type: 'button', 'aria-label': `Remove ${name}`, onClick: () => setAndFocus(values.filter(other => other !== value)) }, '×'))
      }),
      shown.length < values.length && h('li',
        h('button.button.is-slim', { type: 'button', onClick: () => setShowsAll(true) }, `Show all ${grouped(values.length)}`)),
      values.length > 2 && h('li', h('button.button.is-slim', { type: 'button', onClick: () => setAndFocus([]) }, 'Remove all'))))
}

/**
 * A row of a `.fields` list that selects one choice. To allow no selection, include a choice with an empty value.
 * @param {PickerProps & { value: string, set: (value: string) => void }} props
 */
export function Picker({ value, set, ...props }) {
  const id = useId()
  const text = labelOf(props.choices?.find(choice => choice.value === value) ?? { value })
  return h(PickerField, { id, ...props }, h(Combobox, { id, ...props, selected: new Set([value]), pick: set, text }))
}

/** @param {{ id: string, label: string, hint?: string, children?: ReactNode }} props */
const PickerField = ({ id, label, hint, children }) => together(
  h('label.picker-label', { htmlFor: id }, label), h('div.picker', children), hint && h('p.hint', { id: `${id}hint` }, hint))

/**
 * The search field and its list.
 * @param {PickerProps & {
 *   id: string, selected: Set<string>, text?: string, pick: (value: string) => void, pickAll?: (values: string[]) => void
 * }} props text: shown while the user does not search; pickAll: present if several choices can be selected
 */
function Combobox({ id, label, choices, hint, placeholder = 'Search or select', empty = 'Nothing to select.', selected, text = '', pick, pickAll }) {
  const input = useRef(/** @type {HTMLInputElement | null} */ (null))
  const [search, setSearch] = useState(/** @type {string | undefined} */ (undefined))
  const [isOpen, setOpen] = useState(false)
  const [activeValue, setActiveValue] = useState(/** @type {string | undefined} */ (undefined))
  const popup = usePopup(input, isOpen)
  const matches = isOpen ? matchingChoices(choices ?? [], search ?? '') : []
  const shown = matches.slice(0, optionsShown)
  const offersAll = pickAll && matches.length > 1
  // "Select all" precedes the choices, at index -1. Enter selects it only after the user has moved to it.
  const allValue = '\0'
  const active = offersAll && activeValue === allValue ? -1 : Math.max(0, shown.findIndex(({ value }) => value === activeValue))
  useEffect(() => { document.getElementById(`${id}${active}`)?.scrollIntoView({ block: 'nearest' }) }, [active, isOpen])

  const open = () => {
    setActiveValue(pickAll ? undefined : [...selected][0])
    setOpen(true)
  }
  const close = () => {
    setOpen(false)
    setSearch(undefined)
  }
  // A user who types a complete name and moves on means to select it.
  const leave = () => {
    const named = search && matches.find(choice => isNamed(choice, search))
    if (named && !selected.has(named.value)) pick(named.value)
    close()
  }
  /** @param {number} index */
  const choose = index => {
    if (index < 0) pickAll?.(matches.map(({ value }) => value))
    else if (shown[index]) pick(shown[index].value)
    else return
    reportEdit(input.current)
    // Without a search, the list stays open for the next choice.
    if (!pickAll || search || index < 0) close()
    else setActiveValue(shown[index].value)
  }
  /** @param {Heard<KeyboardEvent, HTMLElement>} event */
  const press = event => {
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10 }[event.key]
    if (step && !isOpen) open()
    else if (step) setActiveValue(offersAll && active + step < 0 ? allValue : shown[Math.max(0, Math.min(active + step, shown.length - 1))]?.value)
    else if (isOpen && event.key === 'Enter') choose(active)
    else if (isOpen && event.key === 'Escape') close()
    else return
    // The key must not also submit the form or close the dialog.
    event.preventDefault()
    event.stopPropagation()
  }
  /** @param {number} index @param {boolean} isSelected @param {ReactNode[]} content */
  const option = (index, isSelected, ...content) => h('li', {
    key: index, id: `${id}${index}`, role: 'option', 'aria-selected': isSelected, className: index === active && 'is-active', onClick: () => choose(index),
  }, h('span.tick', isSelected && h(Sign, { name: 'tick' })), ...content)
  const status = !choices ? 'Loading…' : choices.length === 0 ? empty : matches.length === 0 ? 'No matches.'
    : matches.length > shown.length ? `${grouped(matches.length - shown.length)} more. Type to narrow the list.` : ''

  return together(
    h('input.input', {
      id, ref: input, role: 'combobox', autoComplete: 'off', spellCheck: false, value: search ?? text,
      placeholder: pickAll && selected.size > 0 ? `${grouped(selected.size)} selected` : placeholder,
      'aria-autocomplete': 'list', 'aria-expanded': shown.length > 0, 'aria-controls': shown.length > 0 ? `${id}list` : undefined,
      'aria-activedescendant': shown.length > 0 ? `${id}${active}` : undefined, 'aria-describedby': hint && `${id}hint`,
      onFocus: () => input.current?.select(), onClick: () => { if (!isOpen) open() }, onBlur: leave, onKeyDown: press,
      onChange: event => {
        setSearch(event.target.value)
        setActiveValue(undefined)
        setOpen(true)
      },
    }),
    // A click in the list must leave the focus in the input.
    isOpen && h('div.picker-list', { ref: popup, onMouseDown: (/** @type {Event} */ event) => event.preventDefault() },
      shown.length > 0 && h('ul', { id: `${id}list`, role: 'listbox', tabIndex: -1, 'aria-label': label, 'aria-multiselectable': Boolean(pickAll) },
        offersAll && option(-1, false, h('b', `Select all ${grouped(matches.length)}${search ? ' matches' : ''}`)),
        shown.map((choice, index) => option(index, selected.has(choice.value), h('bdi', labelOf(choice)), ' ', h('small', choice.note)))),
      h('p', { role: 'status' }, status)))
}

/**
 * Keeps a popup below its anchor, or above it if there is more space. A fixed position keeps a dialog from clipping the popup.
 * @param {Reference<HTMLElement | null>} anchor
 * @param {boolean} isOpen
 */
function usePopup(anchor, isOpen) {
  const popup = useRef(/** @type {HTMLElement | null} */ (null))
  useLayoutEffect(() => {
    if (!isOpen) return
    const place = () => {
      if (!anchor.current || !popup.current) return
      const { left, top, bottom, width } = anchor.current.getBoundingClientRect()
      const [margin, preferredHeight] = [8, 288]
      const below = innerHeight - bottom
      const isAbove = below < preferredHeight && top > below
      Object.assign(popup.current.style, {
        left: `${left}px`, width: `${width}px`, maxHeight: `${Math.min(preferredHeight, (isAbove ? top : below) - margin)}px`,
        top: isAbove ? 'auto' : `${bottom}px`, bottom: isAbove ? `${innerHeight - top}px` : 'auto',
      })
    }
    place()
    addEventListener('scroll', place, true)
    addEventListener('resize', place)
    return () => {
      removeEventListener('scroll', place, true)
      removeEventListener('resize', place)
    }
  })
  return popup
}
