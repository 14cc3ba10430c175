import { placeOf } from '../state/adapters.js'
import { securityOf } from '../state/secure-boot.js'
import { settingFields, textOf } from '../state/settings.js'
import { busSuffix, modelSuffix } from './device-models.js'
import { counted, grouped, listed } from './numbers.js'

const firmwares = { bios: 'BIOS', uefi: 'UEFI', kernel: 'direct kernel boot' }

/** @type {Record<string, string>} */
const titles = { ...firmwares, '': 'Not set', true: 'Yes', false: 'No', utc: 'UTC' }

/**
 * The title of a word that a setting offers: `root-ports` becomes "Root ports".
 * @param {string} word
 */
export const choiceTitle = word => (titles[word] ?? word.replaceAll('-', ' ')).replace(/^./, letter => letter.toUpperCase())

/** @param {VMDefinition} definition */
export function firmwareOf(definition) {
  const { secureBoot, tpm } = securityOf(definition)
  const features = [secureBoot && 'Secure Boot', tpm && 'a TPM'].filter(Boolean).join(' and ')
  return firmwares[/** @type {keyof typeof firmwares} */ (Object.keys(definition.firmware)[0])] + (features && ` with ${features}`)
}

/** @param {VMDefinition} definition */
export const afterCrash = ({ onCrash }) => onCrash === 'restart' ? 'Restart' : 'Stay stopped'

/**
 * 4 GiB, 4,608 MiB: to the last one, because it is to be compared.
 * @param {number} mebibytes
 */
export const exactSize = mebibytes => mebibytes % 1024 ? `${grouped(mebibytes)} MiB` : `${grouped(mebibytes / 1024)} GiB`

/**
 * For example "2 vCPUs and 1 GiB of memory"; empty for neither.
 * @param {{ vcpus?: number, memoryMiB?: number }} resources
 */
export const resourcesLabel = ({ vcpus, memoryMiB }) =>
  [vcpus && counted(vcpus, 'vCPU'), memoryMiB && `${exactSize(memoryMiB)} of memory`].filter(Boolean).join(' and ')

/** @typedef {{ what: string, is: string, becomes: string }} Difference */

/**
 * What is different when a machine is something else.
 * @param {VMDefinition} now
 * @param {VMDefinition} later
 * @param {VMSettingTable} [table] adds the settings that only the node describes
 * @returns {Difference[]}
 */
export function differences(now, later, table) {
  const [old, next] = [now, later].map(definition => {
    const fields = fieldsOf(definition)
    for (const field of settingFields(table, definition).filter(({ label }) => !fields.has(label))) {
      fields.set(field.label, ['choice', 'boolean'].includes(field.setting.type) ? choiceTitle(textOf(field)) : textOf(field) || 'None')
    }
    return fields
  })
  return [...new Set([...next.keys(), ...old.keys()])].filter(what => old.get(what) !== next.get(what))
    .map(what => ({ what, is: old.get(what) ?? 'none', becomes: next.get(what) ?? 'None' }))
}

/** @param {VMDefinition} definition @returns {Map<string, string>} */
const fieldsOf = definition => new Map([
  ['Memory', exactSize(definition.memoryMiB)],
  ['vCPUs', String(definition.vcpus)],
  ['Minimum memory', definition.minMemoryMiB ? exactSize(definition.minMemoryMiB) : 'None'],
  ['Maximum memory', definition.maxMemoryMiB ? exactSize(definition.maxMemoryMiB) : 'None'],
  ['Maximum vCPUs', String(definition.maxVCPUs ?? 'None')],
  ['CPU model', definition.cpuModel],
  ['Machine type', definition.machineType],
  ['PCI layout', definition.pciLayout === 'bridge' ? 'Bridge' : definition.machineType.startsWith('pc-q35') ? 'Root ports' : 'Single bus'],
  ['Firmware', firmwareOf(definition)],
  ...definition.disks.map(disk => pair(`Disk ${disk.name}`, exactSize(disk.byteCount / 2 ** 20) + busSuffix(disk))),
  ...definition.interfaces.map(adapter =>
    pair(`Adapter ${adapter.name}`, `${placeOf(adapter)}, ${adapter.mac}${modelSuffix(adapter)}, allowed sources: ${sendersOf(adapter)}`)),
  ...(definition.cdroms ?? []).map(({ image }, index) => pair(driveName(index), image ?? 'Empty')),
  ['Boot order', listed(definition.boot ?? [], 'then') || 'Disk order'],
  ['PCI devices', definition.pciDevices?.join() ?? 'None'],
  ['USB devices', definition.usbDevices?.join() ?? 'None'],
  ['Secure Boot keys', securityOf(definition).secureBoot ? definition.secureBootKeys ?? '2011' : 'None'],
  ['Display', definition.vnc ? 'Yes' : 'No'],
  ['On crash', afterCrash(definition)],
  ['Description', definition.description ?? 'None'],
  ['Tags', listed(definition.tags ?? []) || 'None'],
])

/**
 * What the guest behind an adapter may send from.
 * @param {Pick<VMInterface, 'hasMACFilter' | 'addresses'>} adapter
 */
export const sendersOf = ({ hasMACFilter, addresses }) =>
  (hasMACFilter ? 'own MAC address only' : 'any MAC address') + (addresses ? `, IP ${listed(addresses)} only` : '')

/** @param {string} what @param {string} is @returns {[string, string]} */
const pair = (what, is) => [what, is]

/** @param {number} index */
export const driveName = index => `CD-ROM drive ${index + 1}`
