import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { isOn, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { machineRefusal, refusal } from '../state/session.js'
import { listed } from '../words/numbers.js'

/**
 * Snapshots, backups, and where the disks of a machine lie.
 * @param {VMStatus} machine
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function copyActions(machine, session) {
  const { name, disks } = machine.machine.definition
  const hasNone = disks.length ? undefined : 'The VM has no disks.'
  const isThick = disks.every(disk => disk.isThin) ? undefined : 'All disks must be thin-provisioned.'
  return [
    { label: 'Take snapshot…', run: () => takeSnapshot(machine), reason: machineRefusal(session, 'operator') ?? hasNone ?? isThick },
    { label: 'Back up…', run: () => backUp(name), reason: refusal(session, 'administrator') ?? hasNone },
    { label: 'Move disks…', to: pageOf('machines', name, 'move-disks'), reason: refusal(session, 'operator') ?? hasNone },
    { label: 'Convert disks…', to: pageOf('machines', name, 'convert-disks'), reason: refusal(session, 'operator') ?? hasNone },
  ]
}

/**
 * @param {VMStatus} machine
 * @param {MachineSnapshot} snapshot
 * @returns {Action[]}
 */
export const snapshotActions = (machine, snapshot) => [
  { label: 'Revert…', run: () => revert(machine, snapshot) },
  { label: 'Delete…', run: () => deleteSnapshot(machine, snapshot.name) },
]

/**
 * The predicted pause of a running VM, if it exceeds a second.
 * @param {VMStatus} machine
 * @returns {Promise<string[]>}
 */
const pauseWarnings = async machine => !isOn(machine) ? [] : call('GET', route('machines', nameOf(machine), 'snapshot-estimate')).then(
  (/** @type {SnapshotEstimate} */ { warning }) => warning ? [warning] : [],
  error => [`The pause of the VM cannot be predicted. ${reasonOf(error)}`])

/** @param {VMStatus} machine */
async function takeSnapshot(machine) {
  const name = nameOf(machine)
  const hasMemory = isOn(machine) || Boolean(machine.savedAt)
  ask({
    title: `Take a snapshot of ${name}?`, yes: 'Take snapshot', field: { label: 'Name (lowercase letters, digits and hyphens)' },
    extraField: 'Description (optional)', choice: hasMemory ? { label: 'Include memory' } : undefined,
    warnings: await pauseWarnings(machine),
    text: 'The snapshot saves the current contents of the disks.'
      + (hasMemory ? ' With memory, a revert also restores the running programs. The VM pauses while its memory is saved.' : ''),
    submit: ({ text, extra, isChecked }, callbacks) => order(`Taking the snapshot ${text} of ${name}`, 'POST', route('machines', name, 'snapshots'),
      { name: text, description: extra.trim() || undefined, includesMemory: isChecked || undefined }, callbacks),
  })
}

/** @param {VMStatus} machine @param {MachineSnapshot} snapshot */
function revert(machine, { name: snapshot, memoryByteCount, changedHardware }) {
  const name = nameOf(machine)
  const restoresMemory = memoryByteCount && !changedHardware
  ask({
    title: `Revert ${name} to ${snapshot}?`, yes: 'Revert', isDangerous: true, field: { label: `Type "${name}" to confirm.`, mustBe: name },
    text: [
      'All data written to the disks since the snapshot was taken is lost.',
      changedHardware && `The memory is not restored, because the hardware has changed: ${listed(changedHardware)}.`,
      isOn(machine) && `The VM is powered off, and then ${restoresMemory ? 'continues from the snapshot' : 'boots again'}.`,
      machine.savedAt && 'The current saved state is discarded.',
    ].filter(Boolean).join(' '),
    submit: (_, callbacks) => order(`Reverting ${name}`, 'POST', route('machines', name, 'snapshots', snapshot, 'revert'), undefined, callbacks),
  })
}

/** @param {VMStatus} status @param {string} snapshot */
async function deleteSnapshot(status, snapshot) {
  const machine = nameOf(status)
  const yes = await ask({
    title: `Delete the snapshot ${snapshot}?`, yes: 'Delete', isDangerous: true, text: `The current data of ${machine} does not change. You can no longer revert to this snapshot.`,
    warnings: await pauseWarnings(status),
  })
  if (yes !== undefined) order(`Deleting a snapshot of ${machine}`, 'DELETE', route('machines', machine, 'snapshots', snapshot))
}

/** @param {string} machine @param {string} disk */
export function deleteDisk(machine, disk) {
  ask({
    title: `Delete disk ${disk} of ${machine}?`, yes: 'Delete', isDangerous: true, field: { label: `Type "${disk}" to confirm.`, mustBe: disk },
    text: 'All data on the detached disk is permanently deleted.',
    submit: (_, callbacks) => order(`Deleting a disk of ${machine}`, 'DELETE', route('machines', machine, 'disks', disk), undefined, callbacks),
  })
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
