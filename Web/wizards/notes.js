import { h } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { tagProblem } from '../state/tags.js'

/**
 * The description and the tags of a VM.
 * @param {{ notes: { description: string, tags: string }, set: (part: { description?: string, tags?: string }) => void }} props
 */
export function Notes({ notes: { description, tags }, set }) {
  const problem = tagProblem(tags)
  const denial = useStore(state => refusal(state.session, 'operator'))
  return h('div.fields',
    h(TextField, {
      label: 'Description', tag: 'textarea', value: description, set: description => set({ description }), attributes: { rows: 2, maxLength: 1000, className: 'is-prose' },
    }),
    h(TextField, {
      label: 'Tags', hint: denial ?? problem ?? 'Separate tags with commas. They group the VM in the tree, and select it for backup plans and rule sets.', value: tags, set: tags => set({ tags }),
      attributes: { 'aria-invalid': problem !== undefined, disabled: denial !== undefined },
    }))
}
