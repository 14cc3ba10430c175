import { parseQuantity, sizeText, units } from '../words/quantities.js'
import { h, together, useEffect, useId, useRef, useState } from './element.js'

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
 *   label: string, hint?: string, value: string | number, set: (value: string) => void, attributes?: Attributes, tag?: string,
 *   unit?: import('../words/quantities.js').Unit
 * }} props unit: makes it a field for a duration, a size or a rate
 */
export const TextField = ({ label, hint, value, set, attributes, unit, tag = 'input' }) =>
  h(Field, { label, hint, field: id => unit ? h(QuantityInput, { value, set, unit, attributes: { id, ...attributes } })
    : typeof value === 'number' ? h(NumberInput, { value, set, attributes: { id, ...attributes } })
    : h(`${tag}.input`, { id, value, ...attributes, onChange: event => set(event.target.value) }) })

/**
 * An input for a value that the form stores as a number. It keeps the typed text, so a cleared field stays empty instead of showing 0.
 * @param {{ value: number, set: (text: string) => void, attributes: Attributes }} props
 */
function NumberInput({ value, set, attributes }) {
  const [typed, setTyped] = useState(String(value))
  return h('input.input', {
    type: 'number', ...attributes, value: Number(typed) === value ? typed : String(value),
    onChange: event => { setTyped(event.target.value); set(event.target.value) },
  })
}

/**
 * An input for a duration, a size or a rate. `set` receives a number in `unit` as text, or empty text for an empty field.
 * Invalid text does not reach the form: it marks the input, and the wizard then does not continue.
 * A size is shown with its unit, which is added to a typed number when the input loses the focus.
 * @param {{ value: string | number, set: (text: string) => void, unit: import('../words/quantities.js').Unit, attributes: Attributes }} props
 */
export function QuantityInput({ value, set, unit, attributes }) {
  const input = useRef(/** @type {HTMLInputElement | null} */ (null))
  const formatted = unit === 'GiB' && Number(value) > 0 ? sizeText(Number(value)) : String(value)
  const [typed, setTyped] = useState({ text: formatted, value: Number(value) })
  const convert = (/** @type {string} */ text) => /^(|none)$/i.test(text.trim()) ? '' : String(parseQuantity(text, unit))
  // The form can round the value to whole MiB or to whole bytes per second. That must not replace the text while the user types.
  const text = Math.abs(typed.value - Number(value)) <= (unit === 'GiB' ? 1 / 2048 : 1e-5) ? typed.text : formatted
  const isInvalid = convert(text) === 'NaN'
  const title = `Enter a number${unit === 'GiB' ? ' of GiB' : ''}, or a value with a unit, such as ${units[unit].example}.`
  useEffect(() => { input.current?.setCustomValidity(isInvalid ? title : '') }, [isInvalid])
  return h('input.input.quantity', {
    ...attributes, ...isInvalid && { 'aria-invalid': true }, ref: input, title, value: text,
    onBlur: () => { if (unit === 'GiB' && Number(convert(text)) > 0) setTyped({ text: formatted, value: Number(value) }) },
    onChange: event => {
      const converted = convert(event.target.value)
      setTyped({ text: event.target.value, value: Number(converted === 'NaN' ? value : converted) })
      if (converted !== 'NaN') set(converted)
    },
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
export const CheckField = ({ label, hint, isOn, set }) => h('p.check-field',
  h('label', h('input', { type: 'checkbox', checked: isOn, onChange: event => set(event.target.checked) }), ' ', label),
  hint && h('small.quiet', ' ', hint))

/**
 * One of several ways.
 * @param {{ name: string, isChosen: boolean, choose: () => void, note?: ReactNode, children?: ReactNode }} props
 */
export const Option = ({ name, isChosen, choose, note, children }) =>
  h('label.option', h('input', { type: 'radio', name, checked: isChosen, onChange: choose }), h('span', children, note && h('small', note)))
