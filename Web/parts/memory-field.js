import { sizeText } from '../words/quantities.js'
import { h, useState } from './element.js'
import { TextField } from './fields.js'

/** A number from this value up is more likely meant in MiB. */
const suspiciousGiB = 256

/**
 * A field for a size of memory. In every such field, a number without a unit is in GiB. Other products use MiB, so a large one gets a hint.
 * @param {{
 *   label?: string, value: number | string, set: (gibibytes: string) => void, hint?: string, problem?: string, placeholder?: string
 * }} props value: in GiB, or empty; problem: replaces the hint, and marks the field
 */
export function MemoryField({ label = 'Memory', value, set, hint, problem, placeholder }) {
  const [typed, setTyped] = useState('')
  const number = Number(typed)
  const warning = number >= suspiciousGiB && number === Number(value)
    ? `A number without a unit is in GiB, so this is ${sizeText(number)}. For megabytes, enter "${number} MiB".` : undefined
  return h(TextField, {
    label, value, set, unit: 'GiB', hint: [warning, problem ?? hint].filter(Boolean).join(' '),
    attributes: { placeholder, 'aria-invalid': problem !== undefined, onInput: event => setTyped(event.target.value) },
  })
}
