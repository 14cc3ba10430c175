import { ask } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { freeName } from '../state/machines.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { shownName } from '../words/names.js'

/**
 * What can be done with a machine that was deleted.
 * @param {DeletedMachineStatus} machine
 * @param {Cluster} cluster
 * @param {Session | null | undefined} session
 * @param {() => void} reload called after a change
 * @returns {Action[][]}
 */
export function deletedMachineActions({ definition }, cluster, session, reload) {
  const [id, name] = [definition.id, shownName(definition)]
  const reason = refusal(session, 'operator')
  return [
    [{ label: 'Undelete…', key: 'r', run: () => restore(id, name, freeName(name, cluster)).then(reload), reason }],
    [{ label: 'Delete permanently…', run: () => discard(id, name).then(reload), isDangerous: true, reason }],
  ]
}

/** @param {string} id @param {string} name @param {string} first */
const restore = (id, name, first) => ask({
  title: `Undelete ${name}?`, yes: 'Undelete', field: { label: 'Name', first },
  text: 'The VM is recovered with all data on its disks. It is not started.',
  submit: async ({ text }, callbacks) => {
    if (await order(`Restoring ${text}`, 'POST', route('deleted-machines', id, 'restore'), { name: text }, callbacks)) go(pageOf('machines'))
  },
})

/** @param {string} id @param {string} name */
async function discard(id, name) {
  const yes = await ask({
    title: `Permanently delete ${name}?`, yes: 'Delete permanently', isDangerous: true,
    text: 'This frees the disk space and destroys the data on the disks. You can no longer undelete the VM.',
  })
  if (yes !== undefined) await order(`Permanently deleting ${name}`, 'DELETE', route('deleted-machines', id))
}
