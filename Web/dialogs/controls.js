// The controls that the dialogs of a VM share. Each is a row of a `.fields` list.
import { h, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { items } from '../state/cloud-init.js'
import { otherSettings, textOf, withSetting } from '../state/settings.js'
import { choiceTitle } from '../words/machine-fields.js'

export const appliesNow = 'Applies immediately.'
export const appliesLater = 'Applies at the next start.'

/**
 * A list of words, which are separated by commas or spaces. An empty list is undefined.
 * @param {{ label: string, hint?: string, placeholder?: string, values?: string[], set: (values?: string[]) => void }} props
 */
export function ListField({ label, hint, placeholder, values = [], set }) {
  const [typed, setTyped] = useState('')
  return h(TextField, {
    label, hint, value: items(typed).join() === values.join() ? typed : values.join(', '), attributes: { placeholder, spellCheck: false },
    set: text => { setTyped(text); set(items(text).length ? items(text) : undefined) },
  })
}

/**
 * A number or a rate that can be absent.
 * @param {{
 *   label: string, hint?: string, placeholder: string, value?: number, set: (value?: number) => void, min?: number, max?: number,
 *   unit?: import('../words/quantities.js').Unit, factor?: number
 * }} props factor: the stored value of one unit
 */
export const OptionalNumber = ({ label, hint, placeholder, value, set, min = 1, max, unit, factor = 1 }) => h(TextField, {
  label, hint, unit, value: value === undefined ? '' : String(value / factor), set: text => set(text ? Math.round(Number(text) * factor) : undefined),
  attributes: { placeholder, ...!unit && { type: 'number', min, max } },
})

/**
 * Settings that few VMs need. The section starts open if the VM uses one of them.
 * @param {{ title: string, isUsed: unknown, children?: ReactNode }} props
 */
export function MoreFields({ title, isUsed, children }) {
  const [open] = useState(Boolean(isUsed))
  return h('details.more', { open }, h('summary', title), h('div.fields', children))
}

/**
 * Generic controls for the settings that the node describes and no dialog has.
 * @template {object} Owner
 * @param {VMSettingTable | undefined} table
 * @param {import('../state/settings.js').Section} section
 * @param {Owner} owner
 * @param {(owner: Owner) => void} set
 */
export const genericFields = (table, section, owner, set) => otherSettings(table, section).map(setting => {
  const { key, label, type, syntax, isList, description: hint, removalWord } = setting
  const value = textOf(setting, owner)
  const setText = (/** @type {string} */ text) => set(withSetting(owner, setting, text))
  if (isList) return h(ListField, { key, label, hint, values: items(value), set: values => setText(values?.join() ?? '') })
  if (type === 'size') {
    return h(OptionalNumber, { key, label, hint, placeholder: 'Not set', unit: 'GiB', factor: 1024, value: Number(value) || undefined, set: size => setText(String(size ?? '')) })
  }
  if (type !== 'choice' && type !== 'boolean') return h(TextField, { key, label, hint, value, set: setText, attributes: type === 'integer' ? { type: 'number' } : {} })
  const words = new Set([...removalWord ? [''] : [], ...type === 'boolean' ? ['true', 'false'] : syntax.split('|'), value])
  return h(ChoiceField, { key, label, hint, value, set: setText, options: [...words].map(word => /** @type {[string, string]} */ ([word, choiceTitle(word)])) })
})
