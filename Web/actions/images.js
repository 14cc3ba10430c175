import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'

/** @param {Session | null | undefined} session @returns {Action} */
export const addImage = session =>
  ({ label: 'Add image…', key: 'a', to: pageOf('add-image'), reason: refusal(session, 'administrator') })

/** @param {string} name */
export async function removeImage(name) {
  const yes = await ask({
    title: `Remove the image ${name}?`, yes: 'Remove', isDangerous: true,
    text: 'VMs that were created from this image have their own disks and are not affected.',
  })
  if (yes !== undefined) await order(`Removing the image ${name}`, 'DELETE', route('images', name))
}
