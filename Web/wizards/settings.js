import { h } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { textOf } from '../state/settings.js'
import { choiceTitle } from '../words/machine-fields.js'

/**
 * One control for each setting, selected by its type.
 * @param {{
 *   fields: import('../state/settings.js').SettingField[], form: import('../state/settings.js').SettingsForm, isRunning: boolean,
 *   set: (key: string, text: string) => void
 * }} props
 */
export const SettingFields = ({ fields, form, isRunning, set }) => h('div.fields', fields.map(field => {
  const { key, label, setting: { type, syntax, isList, description, applies, removalWord } } = field
  const stored = textOf(field)
  const time = !isRunning ? '' : applies === 'immediately' ? ' Applies immediately.' : applies === 'nextStart' ? ' Applies at the next start.' : ''
  const props = { key, label, hint: description + time, value: form[key] ?? stored, set: (/** @type {string} */ text) => set(key, text) }
  if (isList || type !== 'choice' && type !== 'boolean') {
    return h(TextField, { ...props, label: type === 'size' ? `${label} (MiB)` : label, attributes: type === 'integer' || type === 'size' ? { type: 'number' } : {} })
  }
  // The stored value can be one that a form cannot select, such as a direct kernel boot.
  const choices = [...removalWord ? [''] : [], ...type === 'boolean' ? ['true', 'false'] : syntax.split('|')]
  const options = (choices.includes(stored) ? choices : [stored, ...choices]).map(word => /** @type {[string, string]} */ ([word, choiceTitle(word)]))
  return h(ChoiceField, { ...props, options })
}))
