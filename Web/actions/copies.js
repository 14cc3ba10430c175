import { ask } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { isOn, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { machineRefusal, refusal } from '../state/session.js'
import { listed } from '../words/numbers.js'
import { encryptionActions } from './encryption.js'

/**
 * Snapshots, backups, and where the disks of a machine lie.
 * @param {VMStatus} machine
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function copyActions(machine, session) {
  const { name, disks, isTemplate } = machine.machine.definition
  const isLocked = isTemplate ? 'A template cannot be changed.' : undefined
  const hasNone = disks.length ? undefined : 'The VM has no disks.'
  const isThick = disks.every(disk => disk.isThin) ? undefined : 'All disks must be thin-provisioned.'
  return [
    { label: 'Take snapshot…', run: () => takeSnapshot(machine), reason: machineRefusal(session, 'operator') ?? isLocked ?? hasNone ?? isThick },
    { label: 'Back up…', run: () => backUp(name, session), reason: refusal(session, 'operator') ?? hasNone },
    { label: 'Restore from backup…', to: pageOf('machines', name, 'restore'), reason: refusal(session, 'administrator') },
    { label: 'Restore files…', to: pageOf('machines', name, 'restore-files'), reason: refusal(session, 'administrator') },
    { label: 'Export to files…', run: () => exportToFiles(name, Boolean(machine.machine.encryption)), reason: refusal(session, 'administrator') ?? hasNone },
    { label: 'Move disks…', to: pageOf('machines', name, 'move-disks'), reason: refusal(session, 'operator') ?? hasNone },
    { label: 'Convert disks…', to: pageOf('machines', name, 'convert-disks'), reason: refusal(session, 'operator') ?? hasNone },
    ...encryptionActions(machine, session),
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

/** @param {string} name @param {Session | null | undefined} session */
async function backUp(name, session) {
  const { plans, problem } = await call('GET', route('cluster', 'backups')).then(
    (/** @type {BackupPlanStatus[]} */ all) => ({ plans: all.filter(({ machines }) => machines.some(vm => vm.name === name)), problem: '' }),
    error => ({ plans: [], problem: reasonOf(error) }))
  if (plans.length === 0) {
    const who = refusal(session, 'administrator') ? 'Ask an administrator to add' : 'Add'
    const yes = await ask({
      title: `Cannot back up ${name}`, yes: 'Open backup plans', text: problem || `No backup plan includes ${name}. ${who} the VM to a plan.`,
    })
    return yes === undefined ? undefined : go(pageOf('backups'))
  }
  ask({
    title: `Back up ${name}?`, yes: 'Back up',
    text: `The backup uses the ${plans.length === 1 ? 'plan' : 'plans'} ${listed(plans.map(({ plan }) => `${plan.name} (${plan.repository})`))}. `
      + 'The VM can keep running.',
    submit: (_, callbacks) => order(`Backing up ${name}`, 'POST', route('machines', name, 'backups'), {}, callbacks),
  })
}

/** @param {string} machine @param {boolean} isEncrypted */
function exportToFiles(machine, isEncrypted) {
  ask({
    title: `Export ${machine} to files?`, yes: 'Export', field: { label: 'Target directory (absolute path)' },
    text: 'The owner node writes the VM definition and a raw image of each disk. Use a mounted share, because the images can fill the system disk.',
    choice: isEncrypted ? { label: 'Write the images of this encrypted VM unencrypted' } : undefined,
    submit: ({ text: folder, isChecked }, callbacks) =>
      order(`Backing up ${machine} to ${folder}`, 'POST', route('machines', machine, 'backup'), { folder, allowsPlaintext: isChecked || undefined }, callbacks),
  })
}
