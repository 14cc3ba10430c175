import { isOperatorName } from '../words/names.js'
import { byName } from '../words/numbers.js'

/** @param {VMStatus} machine */
export const tagsOf = machine => machine.machine.definition.tags ?? []

/**
 * Every tag that a machine has, by name.
 * @param {VMStatus[]} machines
 */
export const allTags = machines => [...new Set(machines.flatMap(tagsOf))].sort(byName)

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
