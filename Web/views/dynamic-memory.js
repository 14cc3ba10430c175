import { h, together } from '../parts/element.js'
import { choiceTitle } from '../words/machine-fields.js'
import { mebibytes } from '../words/numbers.js'

const balloonLabels = { untested: 'Not tested yet', working: 'Working', failed: 'Failed' }

/** @param {string} label @param {string | number | undefined} value a number is a size in MiB */
const fact = (label, value) => value !== undefined && together(h('dt', label), h('dd', typeof value === 'number' ? mebibytes(value) : value))

/**
 * The range and the current size of a VM that has a minimum.
 * @param {{ machine: VMStatus }} props
 */
export function DynamicMemory({ machine: { machine: { definition }, dynamicMemory: memory, startupMemoryMiB } }) {
  if (!definition.minMemoryMiB) return null
  return h('section',
    h('h2.subhead', 'Dynamic memory'),
    memory?.isPaused && h('p.warning', 'The guest is paused, because it exceeds its assigned memory. Migrate the VM, or stop other VMs on its node.'),
    h('dl.facts',
      fact('Range', `${mebibytes(definition.minMemoryMiB)} to ${mebibytes(definition.memoryMiB)}`),
      fact('Priority', choiceTitle(definition.memoryPriority ?? 'normal')),
      fact('Assigned', memory?.assignedMiB),
      fact('Demand', memory?.demandMiB),
      fact('Startup', startupMemoryMiB),
      fact('Balloon', memory && balloonLabels[memory.balloon] + (memory.problem ? `: ${memory.problem}` : ''))))
}
