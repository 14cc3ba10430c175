import { shownName } from '../words/names.js'

/**
 * Whether the role of a VM allows it to run at this site.
 * @param {VMStatus} machine
 */
export const mayRunHere = ({ replication }) => replication?.role !== 'replica' && replication?.role !== 'superseded'

/** @param {string} text entries that are separated by commas or spaces */
export const typedList = text => text.split(/[\s,]+/).filter(Boolean)

/**
 * Converts `REMOTE=LOCAL` entries to a change of mappings. An empty value removes a mapping that is no longer listed.
 * @param {string} text
 * @param {Record<string, string>} [current]
 * @returns {Record<string, string> | undefined} undefined if an entry is invalid
 */
export function typedMappings(text, current = {}) {
  const pairs = typedList(text.replace(/\s*=\s*/g, '=')).map(entry => entry.split('='))
  if (pairs.some(pair => pair.length !== 2 || pair.includes(''))) return undefined
  return Object.fromEntries([...Object.keys(current).map(name => [name, '']), ...pairs])
}

/**
 * Converts the value of a VM selector: `all`, `tag:NAME` or `vm:NAME`.
 * @param {string} scope
 * @returns {VMSelection}
 */
export function selectionOf(scope) {
  const [kind, name] = scope.split(':')
  return kind === 'all' ? { all: true } : kind === 'tag' ? { tag: name } : { names: [name] }
}

/**
 * The options of a VM selector: each VM, then each of their tags.
 * @param {VMStatus[]} machines
 * @param {string[]} [otherTags]
 * @returns {[string, string][]}
 */
export function scopeOptions(machines, otherTags = []) {
  const definitions = machines.map(status => status.machine.definition)
  const tags = [...new Set([...definitions.flatMap(({ tags }) => tags ?? []), ...otherTags])].sort()
  /** @type {(value: string, title: string) => [string, string]} */
  const option = (value, title) => [value, title]
  return [...definitions.map(vm => option(`vm:${vm.name}`, shownName(vm))), ...tags.map(tag => option(`tag:${tag}`, `VMs with the tag ${tag}`))]
}
