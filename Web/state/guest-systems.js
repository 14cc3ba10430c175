import { newAdapter } from './adapters.js'
import { firstWish } from './machine-wish.js'

/** @typedef {import('./machine-wish.js').MachineWish} MachineWish */
/** @typedef {Partial<MachineWish> & { hasOwnModels?: boolean }} Edits what the user has entered; hasOwnModels: also a bus or an adapter model */
/**
 * What the defaults depend on.
 * @typedef {{ name: string, hasDrivers: boolean, hasNetwork: boolean, freeMiB?: number }} Environment
 *   name: an unused VM name; hasDrivers: the library has a virtio-win image; freeMiB: the most free memory on one node
 */

const windows = { isWindows: true, firmware: 'uefi', secureBoot: true, tpm: true, memory: 4 }

/**
 * The operating systems of the Create VM wizard, and the hardware that each one needs. Sizes are in GiB.
 * @type {Record<string, { title: string, note: string, diskSize: number, hardware: Partial<MachineWish> }>}
 */
export const guestSystems = {
  linux: { title: 'Linux', note: 'VirtIO devices', diskSize: 20, hardware: {} },
  'windows-11': { title: 'Windows 11', note: 'UEFI, Secure Boot and a TPM', diskSize: 64, hardware: windows },
  'windows-server': { title: 'Windows Server', note: 'UEFI, Secure Boot and a TPM', diskSize: 64, hardware: windows },
  'windows-10': { title: 'Windows 10', note: 'UEFI and Secure Boot', diskSize: 64, hardware: { ...windows, tpm: false } },
  other: { title: 'Other', note: 'SATA and E1000E, which most systems support', diskSize: 20, hardware: {} },
}

/**
 * Whether an image contains the VirtIO drivers for Windows. The node uses the same rule.
 * @param {string} name
 */
export const isDriverImage = name => name.startsWith('virtio-win')

/**
 * The default memory in GiB. It is smaller on a host that could not start the VM otherwise.
 * @param {number} [freeMiB]
 */
const fittingMemory = (freeMiB = Infinity) => [2, 1, 0.5, 0.25].find(size => size * 1024 <= freeMiB) ?? firstWish.memory

/**
 * The complete form: the user's entries, and for all other fields the defaults of the operating system.
 * @param {Edits} edits
 * @param {Environment} environment
 * @returns {MachineWish}
 */
export function withDefaults({ hasOwnModels, ...edits }, { name, hasDrivers, hasNetwork, freeMiB }) {
  const { diskSize, hardware } = guestSystems[edits.system ?? firstWish.system]
  const wish = {
    ...firstWish, name, memory: fittingMemory(freeMiB), disks: [{ ...firstWish.disks[0], size: diskSize }],
    interfaces: hasNetwork ? [newAdapter('lan', '')] : [], ...hardware, ...edits,
  }
  if (hasOwnModels) return wish
  // Windows Setup can load the drivers from a second drive. The system on a source image may not have them.
  const usesVirtio = wish.isWindows ? hasDrivers && Boolean(wish.cdrom) && !wish.image : wish.system !== 'other'
  return {
    ...wish, disks: wish.disks.map(disk => ({ ...disk, bus: usesVirtio ? undefined : 'sata' })),
    interfaces: wish.interfaces.map(adapter => ({ ...adapter, model: usesVirtio ? undefined : 'e1000e' })),
  }
}

/**
 * Records an entry. Another operating system resets the firmware and the device models, and keeps the other entries.
 * @param {Edits} edits
 * @param {MachineWish} shown the form before the entry
 * @param {Partial<MachineWish>} part
 * @returns {Edits}
 */
export function withEntry(edits, shown, part) {
  if (part.system) {
    const { firmware, secureBoot, tpm, hasOwnModels, ...kept } = edits
    return { ...kept, ...part }
  }
  const { disks, interfaces } = { ...shown, ...part }
  const changesModel = disks.length === shown.disks.length && disks.some((disk, index) => disk.bus !== shown.disks[index].bus)
    || interfaces.length === shown.interfaces.length && interfaces.some((adapter, index) => adapter.model !== shown.interfaces[index].model)
  return { ...edits, ...part, ...changesModel && { disks, interfaces, hasOwnModels: true } }
}

/**
 * Explains what the devices of a Windows VM mean for its installation.
 * @param {MachineWish} wish
 * @param {boolean} hasDrivers
 */
export function driverNote({ isWindows, disks: [disk], image, cdrom }, hasDrivers) {
  if (!isWindows || !disk) return undefined
  if (disk.bus === 'sata' || disk.bus === 'ide') {
    return `Windows needs no additional drivers for the ${disk.bus.toUpperCase()} disk. VirtIO devices are faster: install the virtio-win `
      + 'drivers in the guest later, then select "Switch to virtio" on the page of the VM.'
      + (hasDrivers || image ? '' : ' To use VirtIO from the start, also upload virtio-win.iso from fedorapeople.org/groups/virt/virtio-win.')
  }
  if (image || !cdrom) return 'Windows boots from this disk only if it has the driver for its bus.'
  return hasDrivers
    ? 'The VM gets a second CD-ROM drive with the VirtIO drivers. In Windows Setup, select "Load driver" to make the disk visible.'
    : 'Windows Setup has no driver for this disk. Select the bus SATA under Advanced, or upload virtio-win.iso in the first step.'
}

/**
 * The form's use of an uploaded image. The node attaches a driver image automatically.
 * @param {string} fileName
 * @param {string} name of the image
 * @returns {Partial<MachineWish>}
 */
export const entryForUpload = (fileName, name) =>
  isDriverImage(name) ? {} : /\.iso(\.(gz|xz|zst|bz2))?$/i.test(fileName) ? { cdrom: name } : { image: name }
