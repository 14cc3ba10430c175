import { isOperatorName } from '../words/names.js'
import { sizeText } from '../words/quantities.js'
import { quoted } from '../words/shell.js'
import { adapterForm, adapterOf, linkOf } from './adapters.js'
import { bootDevices } from './boot-order.js'
import { hotAddHints, maximumsForm, maximumsOf } from './hot-add.js'
import { limitSettings, limitsForm, withLimits } from './limits.js'
import { hasOldKeys, isOn } from './machines.js'
import { securityChange, securityOf } from './secure-boot.js'
import { settingArguments, withSettings } from './settings.js'
import { notesOf, tagProblem } from './tags.js'

/**
 * What a machine is to be: as it was planned for its next start, else as it is.
 * @param {VMStatus} machine
 */
export const wantedOf = ({ planned, machine }) => planned ?? machine.definition

/** @typedef {{ name: string, size: number, isThin?: boolean, bus?: DiskBus, isKept?: boolean }} DiskForm size in GiB; isKept: it is there, and keeps its name */
/** @typedef {{ image: string }} DriveForm image: empty for none */
/** @typedef {ReturnType<typeof formOf>} MachineForm memory in GiB */

/**
 * What can be changed of a machine, as it stands in a form.
 * @param {VMStatus} machine
 */
export function formOf(machine) {
  const { name, memoryMiB, vcpus, disks, interfaces, cdroms = [], vnc, onCrash, description = '', tags = [] } = wantedOf(machine)
  return {
    name, memory: memoryMiB / 1024, vcpus, vnc, restarts: onCrash === 'restart', description, tags: tags.join(', '),
    // undefined where there is nothing to choose
    hasNewKeys: hasOldKeys(machine) ? false : undefined,
    ...securityOf(wantedOf(machine)),
    limits: limitsForm(wantedOf(machine)),
    boot: wantedOf(machine).boot ?? [],
    settings: /** @type {import('./settings.js').SettingsForm} */ ({}),
    ...maximumsForm(wantedOf(machine)),
    disks: disks.map(asForm),
    interfaces: interfaces.map(adapterForm),
    drives: cdroms.map(({ image = '' }) => /** @type {DriveForm} */ ({ image })),
  }
}

/** @param {VMDisk} disk @returns {DiskForm} */
const asForm = ({ name, byteCount, isThin, bus }) => ({ name, size: byteCount / 2 ** 30, ...isThin && { isThin }, ...bus && { bus }, isKept: true })

/**
 * Disks that have something on them: none of them gets smaller, and those that were taken out can come back.
 * @param {VMStatus} machine
 */
export const knownDisks = ({ machine: { definition, detached = [] } }) => [...definition.disks, ...detached].map(asForm)

/**
 * A disk comes back to its place, because a machine boots from the first one.
 * @param {DiskForm} disk one of the known
 * @param {DiskForm[]} disks
 * @param {DiskForm[]} known
 */
export function putBack(disk, disks, known) {
  const behind = known.slice(known.indexOf(disk) + 1).map(({ name }) => name)
  const place = disks.findIndex(({ name, isKept }) => !isKept || behind.includes(name))
  return place < 0 ? [...disks, disk] : [...disks.slice(0, place), disk, ...disks.slice(place)]
}

/**
 * Why a disk cannot be so.
 * @param {DiskForm} disk
 * @param {DiskForm[]} disks all of the form
 * @param {DiskForm[]} known
 */
export function diskProblem({ name, size, isKept }, disks, known) {
  const before = known.find(disk => disk.name === name)
  if (!name) return 'Enter a name.'
  if (!isKept && (before || disks.filter(disk => disk.name === name).length > 1)) return 'This name is already in use.'
  if (before && size < before.size) return `The disk has ${sizeText(before.size)} and cannot shrink.`
  return size > 0 ? undefined : 'Enter a size.'
}

/** @param {MachineForm} form @param {DiskForm[]} known */
export const isComplete = ({ name, memory, vcpus, disks, interfaces, tags }, known) =>
  isOperatorName(name) && !tagProblem(tags) && memory > 0 && vcpus > 0 && disks.every(disk => !diskProblem(disk, disks, known))
  && interfaces.every((adapter, index) => adapter.name && interfaces.findIndex(({ name }) => name === adapter.name) === index)

/**
 * The definition that a form asks for. What the form does not show stays.
 * @param {MachineForm} form
 * @param {VMDefinition} basis
 * @param {VMSettingTable} [table]
 * @returns {VMDefinition}
 */
export function changed({ name, memory, vcpus, maxMemory, maxVcpus, vnc, restarts, disks, interfaces, drives, hasNewKeys, secureBoot, tpm, limits, boot: order, settings, ...notes }, basis, table) {
  const boot = order.filter(device => bootDevices({ disks, drives, interfaces }).includes(device))
  const next = withSettings({
    ...basis, name, memoryMiB: Math.round(memory * 1024), vcpus, vnc, onCrash: restarts ? 'restart' : 'stop',
    ...maximumsOf({ maxMemory, maxVcpus }, basis),
    disks: disks.map(({ name, size, isThin, bus }) => {
      const before = basis.disks.find(disk => disk.name === name)
      const byteCount = Math.round(size * 1024) * 2 ** 20
      return withLimits({ ...before, name, byteCount, ...isThin && { isThin }, ...bus !== before?.bus && { bus } }, limits)
    }),
    interfaces: interfaces.map(form => withLimits(adapterOf(form, basis.interfaces.find(({ name }) => name === form.name)), limits)),
    cdroms: drives.length ? drives.map(({ image }) => image ? { image } : {}) : undefined,
    boot: boot.length ? boot : undefined, ...notesOf(notes),
  }, table, settings)
  return { ...next, ...hasNewKeys && secureBoot && { secureBootKeys: '2023' }, ...securityChange({ secureBoot, tpm }, next) }
}

/**
 * The same as the words of `apus vm set`.
 * @param {MachineForm} form
 * @param {VMDefinition} basis
 * @param {VMSettingTable} [table]
 */
export function settingsOf(form, basis, table) {
  const next = changed(form, basis, table)
  // The firmware and the guest type determine the defaults.
  const security = securityOf(withSettings(basis, table, form.settings))
  const drives = (/** @type {VMDefinition} */ { cdroms = [] }) => cdroms.map(({ image }) => image ?? 'empty').join() || 'none'
  /** @param {string} key @param {string | undefined} was @param {string | undefined} is */
  const setting = (key, was, is) => was === is ? [] : [`${key}=${is ?? 'none'}`]
  /** @template {{ name: string }} T @param {string} kind @param {T[]} was @param {T[]} is @param {(item: T) => string} text */
  const settings = (kind, was, is, text) => [...new Set([...is, ...was].map(({ name }) => name))].flatMap(name => {
    const [before, after] = [was, is].map(list => list.find(item => item.name === name))
    return setting(`${kind}.${name}`, before && text(before), after && text(after))
  })
  return [
    ...setting('memory', size(basis.memoryMiB), size(next.memoryMiB)),
    ...setting('vcpus', String(basis.vcpus), String(next.vcpus)),
    ...setting('maxMemory', basis.maxMemoryMiB ? size(basis.maxMemoryMiB) : undefined, next.maxMemoryMiB ? size(next.maxMemoryMiB) : undefined),
    ...setting('maxVcpus', basis.maxVCPUs?.toString(), next.maxVCPUs?.toString()),
    ...settings('disk', basis.disks, next.disks, disk => size(disk.byteCount / 2 ** 20) + (disk.isThin ? ',thin' : '')),
    ...settings('network', basis.interfaces, next.interfaces, linkOf),
    ...next.interfaces.flatMap(adapter => {
      // As one is that was just added.
      const before = basis.interfaces.find(({ name }) => name === adapter.name) ?? { hasMACFilter: true, addresses: undefined }
      const [was, is] = [before, adapter].map(({ hasMACFilter, addresses }) => ({ filter: hasMACFilter ? 'yes' : 'no', addresses: addresses?.join() ?? 'any' }))
      return [...setting(`macFilter.${adapter.name}`, was.filter, is.filter), ...setting(`addresses.${adapter.name}`, was.addresses, is.addresses)]
    }),
    // `apus vm set` gives a new device the bus or model of the first one.
    ...next.disks.flatMap(({ name, bus = 'virtio' }) =>
      setting(`bus.${name}`, (basis.disks.find(disk => disk.name === name) ?? basis.disks[0])?.bus ?? 'virtio', bus)),
    ...next.interfaces.flatMap(({ name, model = 'virtio' }) =>
      setting(`model.${name}`, (basis.interfaces.find(adapter => adapter.name === name) ?? basis.interfaces[0])?.model ?? 'virtio', model)),
    ...settingArguments(table, basis, next),
    ...limitSettings(basis, next),
    ...setting('cdrom', drives(basis), drives(next)),
    ...form.boot.join() === (basis.boot ?? []).join() ? [] : setting('boot', basis.boot?.join(), next.boot?.join()),
    ...setting('vnc', basis.vnc ? 'yes' : 'no', next.vnc ? 'yes' : 'no'),
    ...setting('onCrash', basis.onCrash, next.onCrash),
    ...setting('secureBoot', security.secureBoot ? 'yes' : 'no', securityOf(next).secureBoot ? 'yes' : 'no'),
    ...setting('tpm', security.tpm ? 'yes' : 'no', securityOf(next).tpm ? 'yes' : 'no'),
    ...next.secureBootKeys ? setting('secureBootKeys', basis.secureBootKeys, next.secureBootKeys) : [],
    ...setting('description', basis.description && quoted(basis.description), next.description && quoted(next.description)),
    ...setting('tags', basis.tags?.join(), next.tags?.join()),
  ]
}

/** @param {number} mebibytes */
const size = mebibytes => mebibytes % 1024 ? `${mebibytes}MiB` : `${mebibytes / 1024}GiB`

const atOnce = 'Applies immediately.'
const atNextStart = 'Applies at the next start.'

/**
 * When each part of a change takes hold. There is nothing to say of a machine that does not run.
 * @param {VMStatus} machine
 * @param {MachineForm} form
 * @returns {{ hardware?: string, memory?: string, vcpus?: string, disks?: string, interfaces?: string, drives?: string, restarts?: string }}
 */
export function timesOf(machine, { drives, disks, interfaces }) {
  if (!isOn(machine)) return {}
  const { machineType, pciLayout, cdroms = [] } = machine.machine.definition
  // A machine of this type is built with so many places that can be used while it runs.
  const places = (/** @type {number} */ count) =>
    machineType.startsWith('pc-q35') && pciLayout !== 'bridge' ? `Applies immediately for up to ${count} devices, otherwise at the next start.` : atOnce
  const running = machine.machine.definition
  const hasBuses = [...disks, ...running.disks].some(({ bus }) => bus)
  const hasModels = [...interfaces, ...running.interfaces].some(({ model }) => model)
  return {
    ...hotAddHints(machine.machine.definition),
    hardware: atNextStart, restarts: atOnce,
    disks: places(8) + (hasBuses ? ' Changing a bus, or adding or detaching a disk that is not VirtIO, applies at the next start.' : ''),
    interfaces: places(4) + (hasModels ? ' Changing a model applies at the next start.' : ''),
    // QEMU changes what is in a drive, but not how many there are.
    drives: drives.length && drives.length === cdroms.length ? atOnce : atNextStart,
  }
}
