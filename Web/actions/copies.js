import { ask } from '../parts/question.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { isOn, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { machineRefusal, refusal } from '../state/session.js'
import { shownName } from '../words/names.js'
import { listed } from '../words/numbers.js'
import { encryptionActions } from './encryption.js'

/** @typedef {Session | null | undefined} User */

/** @param {VMStatus} machine */
const lacksDisks = machine => machine.machine.definition.disks.length ? undefined : 'The VM has no disks.'

/** @param {VMStatus} machine @param {User} session @returns {Action} */
export function snapshotAction(machine, session) {
  const isThick = machine.machine.definition.disks.every(disk => disk.isThin) ? undefined : 'All disks must be thin-provisioned.'
  return { label: 'Take snapshot…', run: () => takeSnapshot(machine), reason: machineRefusal(session, 'operator') ?? lacksDisks(machine) ?? isThick }
}

/** @param {VMStatus} machine @param {User} session @returns {Action[]} */
export function backupActions(machine, session) {
  const name = nameOf(machine)
  const mayNotRestore = refusal(session, 'administrator')
  return [
    { label: 'Back up…', run: () => backUp(name, session), reason: refusal(session, 'operator') ?? lacksDisks(machine) },
    { label: 'Restore from backup…', to: pageOf('machines', name, 'restore'), reason: mayNotRestore },
    { label: 'Restore files…', to: pageOf('machines', name, 'restore-files'), reason: mayNotRestore },
    { label: 'Export to files…', run: () => exportToFiles(name, Boolean(machine.machine.encryption)), reason: mayNotRestore ?? lacksDisks(machine) },
  ]
}

/** @param {VMStatus} machine @param {User} session @returns {Action[]} */
export function diskActions(machine, session) {
  const reason = refusal(session, 'operator') ?? lacksDisks(machine)
  return [
    { label: 'Move disks…', to: pageOf('machines', nameOf(machine), 'move-disks'), reason },
    { label: 'Convert disks…', to: pageOf('machines', nameOf(machine), 'convert-disks'), reason },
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
  { label: 'Delete…', run: () => deleteSnapshot(machine, snapshot) },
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
    title: `Take a snapshot of ${vmLabel(name)}?`, yes: 'Take snapshot', field: { label: 'Name' },
    extraField: 'Description (optional)', choice: hasMemory ? { label: 'Include memory' } : undefined,
    warnings: await pauseWarnings(machine),
    text: 'The snapshot saves the current contents of the disks.'
      + (hasMemory ? ' With memory, a revert also restores the running programs. The VM pauses while its memory is saved.' : ''),
    submit: ({ text, extra, isChecked }, callbacks) => order(`Taking the snapshot ${text} of ${name}`, 'POST', route('machines', name, 'snapshots'),
      { name: text.trim(), description: extra.trim() || undefined, includesMemory: isChecked || undefined }, callbacks),
  })
}

/** @param {VMStatus} machine @param {MachineSnapshot} snapshot */
function revert(machine, snapshot) {
  const { memoryByteCount, changedHardware } = snapshot
  const name = nameOf(machine)
  const restoresMemory = memoryByteCount && !changedHardware
  ask({
    title: `Revert ${vmLabel(name)} to ${shownName(snapshot)}?`, yes: 'Revert', isDangerous: true,
    field: { label: `Type "${vmLabel(name)}" to confirm.`, mustBe: vmLabel(name) },
    text: [
      'All data written to the disks since the snapshot was taken is lost.',
      changedHardware && `The memory is not restored, because the hardware has changed: ${listed(changedHardware)}.`,
      isOn(machine) && `The VM is powered off, and then ${restoresMemory ? 'continues from the snapshot' : 'boots again'}.`,
      machine.savedAt && 'The current saved state is discarded.',
    ].filter(Boolean).join(' '),
    submit: (_, callbacks) => order(`Reverting ${name}`, 'POST', route('machines', name, 'snapshots', snapshot.name, 'revert'), undefined, callbacks),
  })
}

/** @param {VMStatus} status @param {MachineSnapshot} snapshot */
async function deleteSnapshot(status, snapshot) {
  const machine = nameOf(status)
  const yes = await ask({
    title: `Delete the snapshot ${shownName(snapshot)}?`, yes: 'Delete', isDangerous: true,
    text: `The current data of ${vmLabel(machine)} does not change. You can no longer revert to this snapshot.`,
    warnings: await pauseWarnings(status),
  })
  if (yes !== undefined) order(`Deleting a snapshot of ${machine}`, 'DELETE', route('machines', machine, 'snapshots', snapshot.name))
}

/** @param {string} machine @param {string} disk */
export function deleteDisk(machine, disk) {
  ask({
    title: `Delete disk ${disk} of ${vmLabel(machine)}?`, yes: 'Delete', isDangerous: true, field: { label: `Type "${disk}" to confirm.`, mustBe: disk },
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
      title: `Cannot back up ${vmLabel(name)}`, yes: 'Open backup plans',
      text: problem || `No backup plan includes ${vmLabel(name)}. ${who} the VM to a plan.`,
    })
    return yes === undefined ? undefined : go(pageOf('backups'))
  }
  ask({
    title: `Back up ${vmLabel(name)}?`, yes: 'Back up',
    text: `The backup uses the ${plans.length === 1 ? 'plan' : 'plans'} ${listed(plans.map(({ plan }) => `${plan.name} (${plan.repository})`))}. `
      + 'The VM can keep running.',
    submit: (_, callbacks) => order(`Backing up ${name}`, 'POST', route('machines', name, 'backups'), {}, callbacks),
  })
}

/** @param {string} machine @param {boolean} isEncrypted */
function exportToFiles(machine, isEncrypted) {
  ask({
    title: `Export ${vmLabel(machine)} to files?`, yes: 'Export', field: { label: 'Target directory (absolute path)' },
    text: 'The owner node writes the VM definition and a raw image of each disk. Use a mounted share, because the images can fill the system disk.',
    choice: isEncrypted ? { label: 'Write the images of this encrypted VM unencrypted' } : undefined,
    submit: ({ text: folder, isChecked }, callbacks) =>
      order(`Backing up ${machine} to ${folder}`, 'POST', route('machines', machine, 'backup'), { folder, allowsPlaintext: isChecked || undefined }, callbacks),
  })
}
