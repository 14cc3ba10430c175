import { securityOf } from '../state/secure-boot.js'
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

/**
 * What the guest behind an adapter may send from.
 * @param {Pick<VMInterface, 'hasMACFilter' | 'addresses'>} adapter
 */
export const sendersOf = ({ hasMACFilter, addresses }) =>
  (hasMACFilter ? 'own MAC address only' : 'any MAC address') + (addresses ? `, IP ${listed(addresses)} only` : '')

/** @param {number} index */
export const driveName = index => `CD-ROM drive ${index + 1}`
