import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { shownName } from '../words/names.js'

/** @param {Session | null | undefined} session @returns {Action} */
export const addImage = session =>
  ({ label: 'Add image…', key: 'a', to: pageOf('add-image'), reason: refusal(session, 'administrator') })

/** @param {ImageStatus} image */
export async function removeImage(image) {
  const yes = await ask({
    title: `Remove the image ${shownName(image)}?`, yes: 'Remove', isDangerous: true,
    text: 'VMs that were created from this image have their own disks and are not affected.',
  })
  if (yes !== undefined) await order(`Removing the image ${image.name}`, 'DELETE', route('images', image.name))
}
