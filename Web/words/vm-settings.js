// The rows of the Hardware and Options tabs. Together they describe every setting, so their differences are the pending changes.
import { placeOf } from '../state/adapters.js'
import { bootLabel, effectiveOrder } from '../state/boot-order.js'
import { bootDevicesIn, isSameJSON } from '../state/machine-change.js'
import { securityOf } from '../state/secure-boot.js'
import { otherSettings, textOf } from '../state/settings.js'
import { busLabels, modelLabels } from './device-models.js'
import { limitsLabel } from './limits.js'
import { choiceTitle, driveName, exactSize, firmwareOf, sendersOf } from './machine-fields.js'
import { shownName } from './names.js'
import { counted, listed } from './numbers.js'

/**
 * @typedef {object} SettingRow
 * @property {string} label identifies the row
 * @property {string} text the main value
 * @property {string[]} details the other settings of the row
 * @property {EditorName} editor the dialog that changes it
 * @property {number} [index] the position of a device in its list
 */

/** @typedef {{ table?: VMSettingTable, images?: ImageStatus[] }} Context what a definition does not contain */

/**
 * @param {EditorName} editor
 * @param {string} label
 * @param {string} text
 * @param {unknown[]} details entries that are not text are omitted
 * @returns {SettingRow}
 */
const row = (editor, label, text, ...details) => ({ editor, label, text, details: details.flatMap(detail => detail && typeof detail === 'string' ? detail : []) })

/** @param {SettingInfo[]} settings @param {object} owner */
const genericDetails = (settings, owner) => settings.filter(setting => Reflect.get(owner, setting.property) !== undefined).map(setting =>
  `${setting.label}: ${setting.type === 'size' ? exactSize(Number(textOf(setting, owner))) : choiceTitle(textOf(setting, owner))}`)

/**
 * @param {VMDefinition} definition
 * @param {Context} [context]
 * @returns {SettingRow[]}
 */
export function hardwareRows(definition, context = {}) {
  const { table, images = [] } = context
  const { memoryMiB, minMemoryMiB, memoryPriority, maxMemoryMiB, vcpus, maxVCPUs, cpuModel, cpuFeatures, machineType, pciLayout } = definition
  const { disks, cdroms = [], interfaces, pciDevices = [], usbDevices = [], boot = [], secureBootKeys } = definition
  /** @template Device @param {Device[]} devices @param {(device: Device, index: number) => SettingRow} rowOf */
  const each = (devices, rowOf) => devices.map((device, index) => ({ ...rowOf(device, index), index }))
  return [
    row('memory', 'Memory', exactSize(memoryMiB), minMemoryMiB && `Dynamic, at least ${exactSize(minMemoryMiB)}`,
      memoryPriority && `${choiceTitle(memoryPriority)} priority`, maxMemoryMiB && `Hot-add up to ${exactSize(maxMemoryMiB)}`),
    row('processors', 'Processors', counted(vcpus, 'vCPU'), `Model ${cpuModel}`, cpuFeatures && `Features: ${cpuFeatures.join(', ')}`,
      maxVCPUs && `Hot-add up to ${counted(maxVCPUs, 'vCPU')}`),
    ...each(disks, disk => diskRow(disk, table)),
    ...each(cdroms, ({ image }, index) => row('drive', driveName(index), image ? shownName(images.find(({ name }) => name === image) ?? { name: image }) : 'Empty')),
    ...each(interfaces, adapter => adapterRow(adapter, table)),
    ...each(pciDevices, (mapping, index) => row('pciDevice', `PCI device ${index + 1}`, mapping)),
    ...each(usbDevices, (mapping, index) => row('usbDevice', `USB device ${index + 1}`, mapping)),
    row('firmware', 'Firmware', firmwareOf(definition), securityOf(definition).secureBoot && `Secure Boot keys of ${secureBootKeys ?? 2011}`),
    row('boot', 'Boot order', effectiveOrder(boot, bootDevicesIn(definition)).map(bootLabel).join(', ') || 'No boot device'),
    row('display', 'Display', definition.vnc ? 'Enabled (VNC)' : 'None'),
    row('chipset', 'Chipset', machineType, machineType.startsWith('pc-q35') && `PCI layout: ${pciLayout === 'bridge' ? 'bridge' : 'root ports'}`,
      definition.usb && 'USB controller'),
  ]
}

/** @param {VMDisk} disk @param {VMSettingTable} [table] */
export const diskRow = (disk, table) =>
  row('disk', `Disk ${disk.name}`, `${exactSize(disk.byteCount / 2 ** 20)}, ${disk.isThin ? 'thin' : 'thick'}, ${busLabels[disk.bus ?? 'virtio']}`,
    limitsLabel(disk), ...genericDetails(otherSettings(table, 'disk'), disk))

/** @param {VMInterface} adapter @param {VMSettingTable} [table] */
function adapterRow(adapter, table) {
  const { name, mac, model = 'virtio', queues, isRouter, inboundPolicy, outboundPolicy, ruleSets, rules } = adapter
  const firewall = [
    ruleSets && `rule sets ${listed(ruleSets)}`, rules && counted(rules.length, 'rule'), inboundPolicy && `inbound ${inboundPolicy}`,
    outboundPolicy && `outbound ${outboundPolicy}`,
  ].filter(Boolean).join(', ')
  return row('adapter', `Adapter ${name}`, `${placeOf(adapter)}, ${modelLabels[model]}`, `MAC ${mac}`, `Allowed sources: ${sendersOf(adapter)}`,
    isRouter !== false && 'Can act as a router', queues && counted(queues, 'queue'), limitsLabel(adapter), firewall && `Firewall: ${firewall}`,
    ...genericDetails(otherSettings(table, 'adapter'), adapter))
}

/**
 * @param {VMDefinition} definition
 * @param {Context} [context]
 * @returns {SettingRow[]}
 */
export function optionRows(definition, context = {}) {
  const { description, tags, guest, clock = guest === 'windows' ? 'local' : 'utc', onCrash, needsBackup } = definition
  const others = otherSettings(context.table, 'vm')
  return [
    row('name', 'Name', shownName(definition), definition.displayName && `Identifier: ${definition.name}`),
    row('notes', 'Description and tags', description ?? 'No description', tags ? `Tags: ${tags.join(', ')}` : 'No tags'),
    row('guest', 'Guest operating system', guest === 'windows' ? 'Windows' : 'Linux or other', `Hardware clock: ${clock === 'utc' ? 'UTC' : 'local time'}`),
    row('recovery', 'Recovery', onCrash === 'restart' ? 'Restart after a crash' : 'Stay stopped after a crash',
      definition.resetsConnections === false ? 'Connections are not reset after a failover' : 'Connections are reset after a failover',
      definition.isFaultTolerant && 'Fault tolerance'),
    row('backup', 'Backup', needsBackup === false ? 'Needs no backup' : 'Needs a backup',
      definition.freezesForBackup === false ? 'File systems are not frozen' : 'File systems are frozen for a backup'),
    row('qemuUpdates', 'QEMU updates', definition.hasSharedMemory ? 'Shared memory: no copy is needed' : 'The memory is copied'),
    ...others.length ? [row('other', 'Other settings', genericDetails(others, definition).join(', ') || 'Defaults')] : [],
  ]
}

/** @typedef {{ what: string, is: string, becomes: string }} Difference */

/**
 * The rows that differ between two definitions, each with only the values that differ.
 * @param {VMDefinition} now
 * @param {VMDefinition} later
 * @param {Context} [context]
 * @returns {Difference[]}
 */
export function differences(now, later, context) {
  const [old, next] = [now, later].map(definition => new Map([...hardwareRows(definition, context), ...optionRows(definition, context)]
    .map(({ label, text, details }) => [label, [text, ...details]])))
  const rows = [...new Set([...next.keys(), ...old.keys()])].flatMap(what => {
    const [is, becomes] = [old.get(what), next.get(what)]
    if (!is || !becomes) return { what, is: is?.[0] ?? 'absent', becomes: becomes?.[0] ?? 'Removed' }
    const [removed, added] = [is.filter(text => !becomes.includes(text)), becomes.filter(text => !is.includes(text))]
    return removed.length + added.length === 0 ? [] : { what, is: removed.join('; ') || 'not set', becomes: added.join('; ') || 'Not set' }
  })
  const hasNewSeed = !isSameJSON(now.cloudInit, later.cloudInit)
  return hasNewSeed ? [...rows, { what: 'cloud-init', is: now.cloudInit ? 'the previous settings' : 'absent', becomes: later.cloudInit ? 'New settings' : 'Removed' }] : rows
}
