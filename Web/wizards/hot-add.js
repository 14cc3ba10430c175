// The fields for the sizes up to which a running VM can grow.
import { h } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { MemoryField } from '../parts/memory-field.js'
import { maximumProblems } from '../state/hot-add.js'

/** @typedef {{ form: import('../state/hot-add.js').SizeForm, set: (text: string) => void }} Props empty text disables hot-add */

/** @param {Props} props */
export const MemoryHotAdd = ({ form, set }) => h(MemoryField, {
  label: 'Memory hot-add limit', value: form.maxMemory ?? '', set, placeholder: 'No hot-add', problem: maximumProblems(form).memory,
  hint: 'You can raise the memory up to this size while the VM runs. The VM never grows automatically.',
})

/** @param {Props} props */
export function VCPUHotAdd({ form, set }) {
  const problem = maximumProblems(form).vcpus
  return h(TextField, {
    label: 'vCPU hot-add limit', hint: problem ?? 'You can add vCPUs up to this number while the VM runs.', value: form.maxVcpus ?? '', set,
    attributes: { type: 'number', min: 1, max: 240, placeholder: 'No hot-add', 'aria-invalid': problem !== undefined },
  })
}
