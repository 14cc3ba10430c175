import { h, together, useId, useState } from './element.js'

/**
 * A row of a list of fields.
 * @param {{ label: string, hint?: string, field: (id: string) => ReactNode }} props
 */
function Field({ label, hint, field }) {
  const id = useId()
  return together(h('label', { htmlFor: id }, label), h('div', field(id)), hint && h('p.hint', hint))
}

/**
 * @param {{
 *   label: string, hint?: string, value: string | number, set: (value: string) => void, attributes?: Attributes, tag?: string
 * }} props
 */
export const TextField = ({ label, hint, value, set, attributes, tag = 'input' }) =>
  h(Field, { label, hint, field: id => typeof value === 'number' ? h(NumberInput, { value, set, attributes: { id, ...attributes } })
    : h(`${tag}.input`, { id, value, ...attributes, onChange: event => set(event.target.value) }) })

/**
 * An input for a value that the form stores as a number. It keeps the typed text, so a cleared field stays empty instead of showing 0.
 * @param {{ value: number, set: (text: string) => void, attributes: Attributes }} props
 */
export function NumberInput({ value, set, attributes }) {
  const [typed, setTyped] = useState(String(value))
  return h('input.input', {
    type: 'number', ...attributes, value: Number(typed) === value ? typed : String(value),
    onChange: event => { setTyped(event.target.value); set(event.target.value) },
  })
}

/**
 * @param {{ label: string, hint?: string, value: string, set: (value: string) => void, options: [string, string][] }} props
 *   options: value and title
 */
export const ChoiceField = ({ label, hint, value, set, options }) =>
  h(Field, { label, hint, field: id => h('select.input', { id, value, onChange: event => set(event.target.value) },
    options.map(([value, title]) => h('option', { key: value, value }, title))) })

/** @param {string[]} names @returns {[string, string][]} options whose titles are their values */
export const optionsOf = names => names.map(name => [name, name])

/** @param {{ label: string, hint?: string, isOn: boolean, set: (isOn: boolean) => void }} props */
export const CheckField = ({ label, hint, isOn, set }) => h('p',
  h('label', h('input', { type: 'checkbox', checked: isOn, onChange: event => set(event.target.checked) }), ' ', label),
  hint && h('small.quiet', ' ', hint))

/**
 * One of several ways.
 * @param {{ name: string, isChosen: boolean, choose: () => void, note?: ReactNode, children?: ReactNode }} props
 */
export const Option = ({ name, isChosen, choose, note, children }) =>
  h('label.option', h('input', { type: 'radio', name, checked: isChosen, onChange: choose }), h('span', children, note && h('small', note)))
