import { isOperatorName } from '../words/names.js'
import { byName } from '../words/numbers.js'
import { hasFault, remembered, sortedMachines } from './machines.js'

/** @param {VMStatus} machine */
export const tagsOf = machine => machine.machine.definition.tags ?? []

/**
 * Every tag that a machine has, by name.
 * @param {VMStatus[]} machines
 */
export const allTags = machines => [...new Set(machines.flatMap(tagsOf))].sort(byName)

/** @typedef {{ tag: string, vms: VMStatus[], faults: number }} TagGroup tag: empty for the VMs without a tag; faults: how many VMs have one */

/**
 * The VMs of each tag, sorted by name. The VMs without a tag come last.
 * @type {(cluster: Cluster) => TagGroup[]}
 */
export const tagGroups = remembered(sortedMachines, machines => {
  /** @type {Map<string, VMStatus[]>} */
  const groups = new Map([...allTags(machines), ''].map(tag => [tag, []]))
  for (const machine of machines) for (const tag of tagsOf(machine).length ? tagsOf(machine) : ['']) groups.get(tag)?.push(machine)
  return [...groups].flatMap(([tag, vms]) => vms.length ? { tag, vms, faults: vms.filter(hasFault).length } : [])
})

/**
 * Tags as somebody types them: with blanks or commas between them, in any case.
 * @param {string} text
 */
export const typedTags = text => [...new Set(text.toLowerCase().split(/[\s,]+/).filter(Boolean))]

/**
 * What is wrong with tags as they were typed.
 * @param {string} text
 */
export function tagProblem(text) {
  const tags = typedTags(text)
  const strange = tags.find(tag => !isOperatorName(tag))
  if (strange) return `"${strange}" is not a valid tag. Use letters, digits and hyphens.`
  return tags.length > 16 ? 'A VM can have at most 16 tags.' : undefined
}

/**
 * What a form says of a machine, as its definition has it.
 * @param {{ description: string, tags: string }} notes
 */
export const notesOf = ({ description, tags }) =>
  ({ description: description.trim() ? description : undefined, tags: typedTags(tags).length ? typedTags(tags) : undefined })
