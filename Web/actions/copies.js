import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { machineRefusal, refusal } from '../state/session.js'

/**
 * Snapshots, backups, and where the disks of a machine lie.
 * @param {VMStatus} machine
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function copyActions({ machine: { definition: { name, disks } } }, session) {
  const hasNone = disks.length ? undefined : 'The VM has no disks.'
  const isThick = disks.every(disk => disk.isThin) ? undefined : 'All disks must be thin-provisioned.'
  return [
    { label: 'Take snapshot…', run: () => takeSnapshot(name), reason: machineRefusal(session, 'operator') ?? hasNone ?? isThick },
    { label: 'Back up…', run: () => backUp(name), reason: refusal(session, 'administrator') ?? hasNone },
    { label: 'Move disks…', to: pageOf('machines', name, 'move-disks'), reason: refusal(session, 'operator') ?? hasNone },
  ]
}

/**
 * @param {string} machine
 * @param {string} snapshot
 * @param {boolean} isOn
 * @returns {Action[]}
 */
export const snapshotActions = (machine, snapshot, isOn) => [
  { label: 'Revert…', run: () => revert(machine, snapshot), reason: isOn ? 'Shut down the VM first.' : undefined },
  { label: 'Delete…', run: () => deleteSnapshot(machine, snapshot) },
]

/** @param {string} machine */
async function takeSnapshot(machine) {
  const name = await ask({
    title: `Take a snapshot of ${machine}?`, yes: 'Take snapshot', field: { label: 'Name (lowercase letters, digits and hyphens)' },
    text: 'The snapshot saves the current contents of the disks, but not the memory. A running VM keeps running.',
  })
  if (name) order(`Taking the snapshot ${name} of ${machine}`, 'POST', route('machines', machine, 'snapshots'), { name })
}

/** @param {string} machine @param {string} snapshot */
async function revert(machine, snapshot) {
  const yes = await ask({
    title: `Revert ${machine} to ${snapshot}?`, yes: 'Revert', isDangerous: true, text: 'All data written to the disks since the snapshot was taken is lost.',
    field: { label: `Type "${machine}" to confirm.`, mustBe: machine },
  })
  if (yes !== undefined) order(`Reverting ${machine}`, 'POST', route('machines', machine, 'snapshots', snapshot, 'revert'))
}

/** @param {string} machine @param {string} snapshot */
async function deleteSnapshot(machine, snapshot) {
  const yes = await ask({
    title: `Delete the snapshot ${snapshot}?`, yes: 'Delete', isDangerous: true, text: `The current data of ${machine} does not change. You can no longer revert to this snapshot.`,
  })
  if (yes !== undefined) order(`Deleting a snapshot of ${machine}`, 'DELETE', route('machines', machine, 'snapshots', snapshot))
}

/** @param {string} machine */
function backUp(machine) {
  // Each has a folder of its own: 2026-12-24T153011.
  const now = new Date().toISOString().slice(0, 19).replaceAll(':', '')
  ask({
    title: `Back up ${machine}?`, yes: 'Back up', field: { label: 'Target directory (absolute path)', first: `/var/backups/${machine}/${now}` },
    text: 'The VM definition and disks are saved as files on the owner node. The VM can keep running.',
    submit: ({ text: folder }, callbacks) =>
      order(`Backing up ${machine} to ${folder}`, 'POST', route('machines', machine, 'backup'), { folder }, callbacks),
  })
}
