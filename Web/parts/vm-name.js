import { pageOf } from '../state/address.js'
import { displayNameOf } from '../state/machines.js'
import { current } from '../state/store.js'
import { h } from './element.js'

/**
 * The name of a VM as its user typed it. Returns the identifier if the VM does not exist.
 * @param {string} name the identifier
 */
export function vmLabel(name) {
  const vm = current().cluster.machines.get(name)
  return vm ? displayNameOf(vm) : name
}

/**
 * A link to the page of a VM.
 * @param {{ name: string }} props name: the identifier
 */
export const VMLink = ({ name }) => h('a', { href: pageOf('machines', name) }, h('bdi', vmLabel(name)))
