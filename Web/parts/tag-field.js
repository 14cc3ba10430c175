import { sortedMachines } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { allTags } from '../state/tags.js'
import { h, together, useId } from './element.js'
import { TextField } from './fields.js'

/**
 * A field for one tag. It suggests the tags in use, and also accepts a tag that no VM has yet.
 * @param {{ hint: string, value: string, set: (tag: string) => void, isInvalid: boolean }} props
 */
export function TagField({ isInvalid, ...props }) {
  const list = useId()
  return together(
    h(TextField, { label: 'Tag', ...props, attributes: { list, autoComplete: 'off', 'aria-invalid': isInvalid } }),
    h('datalist', { id: list }, allTags(sortedMachines(useCluster())).map(tag => h('option', { key: tag, value: tag }))))
}
