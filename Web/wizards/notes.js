import { h } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { tagProblem } from '../state/tags.js'

/**
 * What people say of a machine.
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
      label: 'Tags', hint: denial ?? problem ?? 'Separate tags with commas. Use them to filter the VM list.', value: tags, set: tags => set({ tags }),
      attributes: { 'aria-invalid': problem !== undefined, disabled: denial !== undefined },
    }))
}
