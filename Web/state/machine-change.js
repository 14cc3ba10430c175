// Changes of a VM definition. Each function returns a new definition, and keeps the fields that it does not name.
import { nextName } from '../words/names.js'
import { sizeText } from '../words/quantities.js'
import { adapterOf, newAdapter } from './adapters.js'
import { bootDevices } from './boot-order.js'
import { securityChange, securityOf } from './secure-boot.js'

/**
 * The definition of a VM, including its pending changes.
 * @param {VMStatus} machine
 */
export const wantedOf = ({ planned, machine }) => planned ?? machine.definition

/** The maximum number of devices of each kind. */
export const deviceLimits = { disks: 16, cdroms: 3, interfaces: 8, pciDevices: 8, usbDevices: 3 }
/** @typedef {keyof typeof deviceLimits} DeviceList */

/** @type {Partial<Record<EditorName, DeviceList>>} The list that each device dialog edits. */
export const deviceLists = { disk: 'disks', drive: 'cdroms', adapter: 'interfaces', pciDevice: 'pciDevices', usbDevice: 'usbDevices' }

/**
 * Moves an edit to a newer definition, in which its device can have another position.
 * @param {VMEdit} edit
 * @param {VMDefinition} basis
 * @returns {VMEdit | undefined} undefined if the device was removed
 */
export function reloaded({ editor, index, basis: old }, basis) {
  const list = deviceLists[editor]
  if (!list) return { editor, index, basis }
  const [before, after] = [old, basis].map(definition => [...definition[list] ?? []].map((device, at) => typeof device === 'object' && 'name' in device ? device.name : at))
  const position = index < before.length ? after.indexOf(before[index]) : after.length
  return position < 0 ? undefined : { editor, index: position, basis }
}

/**
 * The valid entries of the boot order.
 * @param {VMDefinition} definition
 */
export const bootDevicesIn = ({ disks, cdroms = [], interfaces }) => bootDevices({ disks, drives: cdroms, interfaces })

/**
 * Replaces a device, or appends it if the index is the length of the list.
 * @template {DeviceList} List
 * @param {VMDefinition} definition
 * @param {List} list
 * @param {number} index
 * @param {NonNullable<VMDefinition[List]>[number]} device
 * @returns {VMDefinition}
 */
export function withDevice(definition, list, index, device) {
  const devices = definition[list] ?? []
  return { ...definition, [list]: [...devices.slice(0, index), device, ...devices.slice(index + 1)] }
}

/**
 * Removes a device, and its entry in the boot order.
 * @param {VMDefinition} definition
 * @param {DeviceList} list
 * @param {number} index
 * @returns {VMDefinition}
 */
export function withoutDevice(definition, list, index) {
  const devices = [...definition[list] ?? []].filter((_, other) => other !== index)
  const next = { ...definition, [list]: devices.length > 0 || list === 'disks' || list === 'interfaces' ? devices : undefined }
  const boot = definition.boot?.filter(device => bootDevicesIn(next).includes(device))
  return { ...next, boot: boot?.length ? boot : undefined }
}

/**
 * The defaults of another disk. It has the bus of the first disk, for which the guest has a driver.
 * @param {VMDefinition} definition
 * @param {VMDisk[]} detached
 * @returns {VMDisk}
 */
export const nextDisk = ({ disks }, detached) => ({
  name: nextName('data', [...disks, ...detached]), byteCount: 20 * 2 ** 30, isThin: disks.every(disk => disk.isThin) || undefined, bus: disks[0]?.bus,
})

/**
 * The defaults of another adapter.
 * @param {VMDefinition} definition
 * @param {string} link its network or bridge, as `linkOf` returns it
 */
export const nextAdapter = ({ interfaces }, link) => adapterOf(newAdapter(nextName('net', interfaces), link, interfaces[0]?.model))

/**
 * Why a device cannot have its name.
 * @param {string} name
 * @param {{ name: string }[]} others
 */
export const deviceNameProblem = (name, others) =>
  !name ? 'Enter a name.' : others.some(other => other.name === name) ? 'This name is already in use.' : undefined

/**
 * Why a disk cannot have its size.
 * @param {VMDisk} disk
 * @param {VMDisk} [stored] the disk as it is now
 */
export const diskSizeProblem = ({ byteCount }, stored) =>
  stored && byteCount < stored.byteCount ? `The disk has ${sizeText(stored.byteCount / 2 ** 30)} and cannot shrink.`
    : byteCount > 0 ? undefined : 'Enter a size.'

/**
 * Selects the firmware. Secure Boot and the TPM return to their defaults, as in `apus vm set`.
 * @param {VMDefinition} definition
 * @param {string} kind a key of `Firmware`
 * @param {VMDefinition} basis the definition before the edit, whose settings return with its firmware
 * @returns {VMDefinition}
 */
export function withFirmware(definition, kind, basis) {
  const { firmware, secureBoot, tpm, secureBootKeys } = /** @type {Partial<VMDefinition>} */ (kind in basis.firmware ? basis : {})
  return { ...definition, firmware: firmware ?? (kind === 'uefi' ? { uefi: {} } : { bios: {} }), secureBoot, tpm, secureBootKeys }
}

/**
 * Selects the guest type. Secure Boot and the TPM keep their state, although their defaults depend on the type.
 * @param {VMDefinition} definition
 * @param {VMDefinition['guest']} guest
 * @param {VMDefinition} basis the definition before the edit
 * @returns {VMDefinition}
 */
export function withGuest(definition, guest, basis) {
  const next = { ...definition, guest, secureBoot: basis.secureBoot, tpm: basis.tpm }
  return { ...next, ...securityChange(securityOf(basis), next) }
}

/**
 * Whether two values have the same JSON fields, in any order.
 * @param {unknown} first
 * @param {unknown} second
 */
export function isSameJSON(first, second) {
  const sorted = (/** @type {string} */ _, /** @type {any} */ value) =>
    value && typeof value === 'object' && !Array.isArray(value) ? Object.fromEntries(Object.keys(value).sort().map(key => [key, value[key]])) : value
  return JSON.stringify(first, sorted) === JSON.stringify(second, sorted)
}
