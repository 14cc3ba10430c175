import { h, together } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { maximumProblems } from '../state/hot-add.js'

/** @typedef {import('../state/hot-add.js').SizeForm} SizeForm */

/**
 * The fields for the sizes up to which a running VM can grow.
 * @param {{ form: SizeForm, set: (part: Partial<SizeForm>) => void, time?: string }} props time: when a change takes effect
 */
export function Maximums({ form, set, time = '' }) {
  const problems = maximumProblems(form)
  return together(
    h(TextField, {
      label: 'Maximum memory', hint: problems.memory ?? `Lets you add memory while the VM runs. ${time}`,
      value: form.maxMemory ?? '', set: maxMemory => set({ maxMemory }), unit: 'GiB',
      attributes: { placeholder: 'No hot-add', 'aria-invalid': problems.memory !== undefined },
    }),
    h(TextField, {
      label: 'Maximum vCPUs', hint: problems.vcpus ?? `Lets you add vCPUs while the VM runs. ${time}`,
      value: form.maxVcpus ?? '', set: maxVcpus => set({ maxVcpus }),
      attributes: { type: 'number', min: 1, max: 240, placeholder: 'No hot-add', 'aria-invalid': problems.vcpus !== undefined },
    }))
}
