// The options of a picker, and the search in them.
import { byName } from '../words/numbers.js'
import { isLoaded } from './cluster.js'

/**
 * @typedef {object} Choice
 * @property {string} value the identifier
 * @property {string} [label] the text to show instead of the identifier
 * @property {string} [note] more text, which the search also covers
 */

/** @param {Choice} choice */
export const labelOf = ({ value, label }) => label ?? value

/** @param {Choice} choice */
const namesOf = choice => [choice.value, labelOf(choice)].map(name => name.toLowerCase())

/**
 * Whether a text is the complete name of a choice, in any case.
 * @param {Choice} choice
 * @param {string} text
 */
export const isNamed = (choice, text) => namesOf(choice).includes(text.trim().toLowerCase())

/**
 * Returns the choices that contain all words of the search text. An exact match comes first, and then the names that start with the text.
 * @param {Choice[]} choices
 * @param {string} text
 */
export function matchingChoices(choices, text) {
  const wanted = text.trim().toLowerCase()
  if (!wanted) return choices
  const words = wanted.split(/\s+/)
  /** @param {Choice} choice */
  const rank = choice => isNamed(choice, wanted) ? 0 : namesOf(choice).some(name => name.startsWith(wanted)) ? 1 : 2
  return choices.filter(({ value, label, note }) => {
    const all = [value, label, note].join(' ').toLowerCase()
    return words.every(word => all.includes(word))
  }).sort((a, b) => rank(a) - rank(b))
}

/**
 * Returns VMs as choices, sorted by name. The search also finds their node and tags.
 * @param {Iterable<VMStatus>} vms
 * @returns {Choice[]}
 */
export const vmChoices = vms => [...vms]
  .map(({ owner, machine: { definition: { name, displayName, tags = [] } } }) =>
    ({ value: name, label: displayName, note: [owner, ...tags].filter(Boolean).join(', ') }))
  .sort((a, b) => byName(labelOf(a), labelOf(b)))

/**
 * Returns the VMs of the cluster as choices; undefined while they load.
 * @param {Cluster} cluster
 * @param {(vm: VMStatus) => unknown} [isOffered]
 */
export const vmChoicesIn = (cluster, isOffered = () => true) =>
  isLoaded(cluster, 'machines') ? vmChoices([...cluster.machines.values()].filter(isOffered)) : undefined
