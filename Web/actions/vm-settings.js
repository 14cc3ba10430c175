// The actions that change the hardware and the options of a VM.
import { ask } from '../parts/question.js'
import { deviceLimits, deviceLists, wantedOf, withDevice, withoutDevice } from '../state/machine-change.js'
import { displayNameOf, isOn, isTemplate } from '../state/machines.js'
import { saveDefinition } from '../state/save-definition.js'
import { machineRefusal, refusal } from '../state/session.js'
import { change } from '../state/store.js'
import { inactiveReason } from '../words/conditions.js'

/** @typedef {Session | null | undefined} User */

/**
 * Opens the dialog of a device or of a group of options.
 * @param {VMStatus} vm
 * @param {EditorName} editor
 * @param {number} [index] the position of a device; the length of its list adds one
 */
export const editVM = (vm, editor, index = 0) => change({ vmEdit: { editor, index, basis: wantedOf(vm) } })

/** @type {EditorName[]} */
const templateEditors = ['name', 'notes', 'backup']

/**
 * Why the user cannot change the VM.
 * @param {VMStatus} vm
 * @param {User} session
 */
export const changeReason = (vm, session) => machineRefusal(session, 'operator') ?? (vm.state === 'unknown' ? inactiveReason(vm) : undefined)

/**
 * Why the user cannot use a dialog.
 * @param {VMStatus} vm
 * @param {User} session
 * @param {EditorName} editor
 */
export const editReason = (vm, session, editor) => changeReason(vm, session)
  ?? (isTemplate(vm) && !templateEditors.includes(editor) ? 'Convert the template to a VM first.' : undefined)
  ?? (editor === 'pciDevice' || editor === 'usbDevice' ? refusal(session, 'administrator') : undefined)

/**
 * @param {VMStatus} vm
 * @param {User} session
 * @param {string} label
 * @param {EditorName} editor
 * @param {number} [index]
 * @returns {Action}
 */
export const editAction = (vm, session, label, editor, index) => ({ label, run: () => editVM(vm, editor, index), reason: editReason(vm, session, editor) })

/** @type {[string, EditorName][]} */
const additions = [
  ['Add disk…', 'disk'], ['Add CD-ROM drive…', 'drive'], ['Add network adapter…', 'adapter'], ['Add PCI device…', 'pciDevice'], ['Add USB device…', 'usbDevice'],
]

/** @param {VMStatus} vm @param {User} session @returns {Action[]} */
export const addDeviceActions = (vm, session) => additions.map(([label, editor]) => {
  const list = deviceLists[editor] ?? 'disks'
  const count = wantedOf(vm)[list]?.length ?? 0
  const action = editAction(vm, session, label, editor, count)
  return { ...action, reason: action.reason ?? (count < deviceLimits[list] ? undefined : `A VM can have at most ${count}.`) }
})

/** @type {[string, EditorName][]} */
const groups = [
  ['Edit memory…', 'memory'], ['Edit processors…', 'processors'], ['Edit firmware…', 'firmware'], ['Edit boot order…', 'boot'],
  ['Edit description and tags…', 'notes'], ['Edit guest operating system…', 'guest'], ['Edit recovery options…', 'recovery'],
  ['Edit backup options…', 'backup'],
]

/**
 * The dialogs that the command palette and messages offer in addition to the actions of the VM's page.
 * @param {VMStatus} vm
 * @param {User} session
 * @returns {Action[]}
 */
export const settingActions = (vm, session) => [
  ...groups.map(([label, editor]) => editAction(vm, session, label, editor)),
  ...wantedOf(vm).disks.map(({ name }, index) => editAction(vm, session, `Edit disk ${name}…`, 'disk', index)),
  ...wantedOf(vm).interfaces.map(({ name }, index) => editAction(vm, session, `Edit adapter ${name}…`, 'adapter', index)),
  ...addDeviceActions(vm, session),
]

/** @param {VMStatus} vm @param {number} index */
export const ejectISO = (vm, index) => saveDefinition(wantedOf(vm), withDevice(wantedOf(vm), 'cdroms', index, {}))

/** @param {VMStatus} vm @param {VMDisk} disk a detached disk */
export const reattachDisk = (vm, { port, ...disk }) => saveDefinition(wantedOf(vm), withDevice(wantedOf(vm), 'disks', wantedOf(vm).disks.length, disk))

/** @type {Record<import('../state/machine-change.js').DeviceList, { text: string, ifRunning: string }>} */
const removalTexts = {
  disks: {
    text: 'The disk keeps its data and stays with the VM. You can reattach or delete it later.',
    ifRunning: 'Unmount it in the guest first. A disk that is not VirtIO is detached at the next start.',
  },
  cdroms: { text: 'Its image stays in the library.', ifRunning: 'The drive is removed at the next start.' },
  interfaces: { text: 'Its MAC address and firewall rules are deleted.', ifRunning: 'The guest loses this connection immediately.' },
  pciDevices: { text: 'The device mapping is kept.', ifRunning: 'The device is removed at the next start.' },
  usbDevices: { text: 'The device mapping is kept.', ifRunning: 'The guest loses the device immediately.' },
}

/**
 * Removes a device after a confirmation. A disk is only detached.
 * @param {VMStatus} vm
 * @param {import('../state/machine-change.js').DeviceList} list
 * @param {number} index
 * @param {string} label the name of the device in the hardware list
 */
export function removeDevice(vm, list, index, label) {
  const [basis, verb, { text, ifRunning }] = [wantedOf(vm), list === 'disks' ? 'Detach' : 'Remove', removalTexts[list]]
  ask({
    title: `${verb} ${label.replace(/^(Disk|Adapter)/, word => word.toLowerCase())} from ${displayNameOf(vm)}?`, yes: verb, isDangerous: true,
    text: isOn(vm) ? `${text} ${ifRunning}` : text,
    submit: (_, callbacks) => saveDefinition(basis, withoutDevice(basis, list, index), callbacks),
  })
}

/** @param {VMStatus} vm */
export const discardPendingChanges = vm => ask({
  title: `Discard the pending changes of ${displayNameOf(vm)}?`, yes: 'Discard', text: 'The VM keeps its current settings at its next start.',
  submit: (_, callbacks) => saveDefinition(wantedOf(vm), vm.machine.definition, callbacks),
})
