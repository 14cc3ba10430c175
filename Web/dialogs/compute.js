// The dialogs for the memory and the processors.
import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { MemoryField } from '../parts/memory-field.js'
import { hotAddHints, maximumProblems, sizeFormOf } from '../state/hot-add.js'
import { useStartOutlook } from '../state/start-warning.js'
import { sizeText } from '../words/quantities.js'
import { MemoryHotAdd, VCPUHotAdd } from '../wizards/hot-add.js'
import { ListField, MoreFields, appliesLater } from './controls.js'

const smallestMinimumMiB = 128

/** @param {VMDefinition} definition */
const minimumProblem = ({ memoryMiB, minMemoryMiB }) => minMemoryMiB === undefined || minMemoryMiB >= smallestMinimumMiB && minMemoryMiB <= memoryMiB
  ? undefined : `Enter a size from ${smallestMinimumMiB} MiB up to the memory of the VM, which is ${sizeText(memoryMiB / 1024)}.`

/** @param {number | string} gibibytes */
const inMiB = gibibytes => Math.round(Number(gibibytes) * 1024)

/**
 * The warning that no node could start the VM with these settings.
 * @param {{ draft: VMDefinition }} props
 */
export const StartWarnings = ({ draft }) => h(WarningList, { warnings: useStartOutlook(draft, draft.id).warnings })

/** @param {EditorProps} props */
function MemoryFields({ draft, basis, set }) {
  const { memoryMiB, minMemoryMiB, memoryPriority = 'normal' } = draft
  const [lastMinimum, setLastMinimum] = useState(minMemoryMiB)
  /** @param {boolean} isOn */
  const setDynamic = isOn => {
    setLastMinimum(minMemoryMiB)
    set({ minMemoryMiB: isOn ? lastMinimum ?? Math.max(smallestMinimumMiB, Math.floor(memoryMiB / 2)) : undefined, memoryPriority: basis.memoryPriority })
  }
  return together(
    h('div.fields',
      h(MemoryField, {
        value: memoryMiB / 1024, set: size => set({ memoryMiB: inMiB(size) }),
        hint: minMemoryMiB === undefined ? undefined : 'The guest boots with this size. It is also the maximum of dynamic memory.',
      }),
      h(CheckField, {
        label: 'Enable dynamic memory', isOn: minMemoryMiB !== undefined, set: setDynamic,
        hint: 'A node that is short of memory can take unused memory from the guest. The guest needs the balloon driver.',
      }),
      minMemoryMiB !== undefined && together(
        h(MemoryField, {
          label: 'Dynamic minimum', value: minMemoryMiB / 1024, set: size => set({ minMemoryMiB: inMiB(size) }),
          problem: minimumProblem(draft), hint: 'The guest always keeps this much.',
        }),
        h(ChoiceField, {
          label: 'Memory priority', hint: 'VMs with a lower priority give up memory first.', value: memoryPriority,
          options: [['high', 'High'], ['normal', 'Normal'], ['low', 'Low']],
          set: priority => set({ memoryPriority: priority === 'normal' ? undefined : /** @type {Priority} */ (priority) }),
        }))),
    h(MoreFields, { title: 'Hot-add', isUsed: basis.maxMemoryMiB },
      h(MemoryHotAdd, { form: sizeFormOf(draft), set: size => set({ maxMemoryMiB: size ? inMiB(size) : undefined }) })),
    h(StartWarnings, { draft }))
}

/** @type {Editor} */
export const memory = {
  title: () => 'Memory', Fields: MemoryFields,
  isValid: ({ draft }) => draft.memoryMiB > 0 && !minimumProblem(draft) && !maximumProblems(sizeFormOf(draft)).memory,
  timing: ({ vm: { machine: { definition } } }) => (definition.minMemoryMiB ? 'A new minimum or priority applies immediately. ' : '')
    + (hotAddHints(definition).memory ?? (definition.minMemoryMiB ? 'Other changes apply at the next start.' : appliesLater)),
}

/** @type {Editor} */
export const processors = {
  title: () => 'Processors',
  Fields: ({ draft, basis, set }) => together(
    h('div.fields',
      h(TextField, { label: 'vCPUs', value: draft.vcpus, set: vcpus => set({ vcpus: Number(vcpus) }), attributes: { min: 1, max: 240 } }),
      h(TextField, {
        label: 'CPU model', value: draft.cpuModel, set: cpuModel => set({ cpuModel: cpuModel.trim() }), attributes: { list: 'cpu-models', spellCheck: false },
        hint: 'The VM runs only on nodes that support its model. Enter "best" for the newest model that all nodes support.',
      }),
      h('datalist', { id: 'cpu-models' }, ['best', 'x86-64-v2', 'x86-64-v3', 'x86-64-v4'].map(value => h('option', { key: value, value })))),
    h(MoreFields, { title: 'Hot-add and CPU features', isUsed: basis.maxVCPUs ?? basis.cpuFeatures },
      h(VCPUHotAdd, { form: sizeFormOf(draft), set: count => set({ maxVCPUs: count ? Number(count) : undefined }) }),
      h(ListField, {
        label: 'CPU features', hint: 'Add features to the model, such as aes or pcid. Separate them with commas.', placeholder: 'None',
        values: draft.cpuFeatures, set: cpuFeatures => set({ cpuFeatures }),
      })),
    h(StartWarnings, { draft })),
  isValid: ({ draft }) => draft.vcpus > 0 && draft.cpuModel !== '' && !maximumProblems(sizeFormOf(draft)).vcpus,
  timing: ({ vm }) => hotAddHints(vm.machine.definition).vcpus ?? appliesLater,
}
