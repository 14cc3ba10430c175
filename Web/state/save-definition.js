import { go, pageOf } from './address.js'
import { route } from './calls.js'
import { isSameJSON, wantedOf } from './machine-change.js'
import { nameOf } from './machines.js'
import { order } from './orders.js'
import { pause } from './pause.js'
import { current, until } from './store.js'

/** How long to wait for the stream of changes, in milliseconds. */
const streamTimeout = 3000

/** @param {string} id the UUID of a VM, which a rename keeps */
export const vmWithID = id => [...current().cluster.machines.values()].find(({ machine }) => machine.definition.id === id)

/**
 * Saves the definition of a VM, and waits until the console has it, because the next change needs it as its basis.
 * The page of a renamed VM moves to its new address.
 * @param {VMDefinition} basis the definition that the user has edited
 * @param {VMDefinition} definition
 * @param {import('./orders.js').Hearing} [callbacks]
 * @returns {Promise<boolean>} whether the definition was saved
 */
export async function saveDefinition(basis, definition, callbacks) {
  if (!await order(`Changing ${basis.name}`, 'POST', route('machines', basis.name, 'definition'), { definition, basis }, callbacks)) return false
  await Promise.race([pause(streamTimeout), until(() => {
    const vm = vmWithID(basis.id)
    return vm && !isSameJSON(wantedOf(vm), basis)
  })])
  const vm = vmWithID(basis.id)
  const [, place, name, ...rest] = location.hash.split('/')
  if (vm && place === 'machines' && name === basis.name && name !== nameOf(vm)) go(pageOf(place, nameOf(vm), ...rest))
  return true
}
