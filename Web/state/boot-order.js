/** @typedef {{ disks: { name: string }[], drives: unknown[], interfaces: { name: string }[] }} Devices */

/** @param {string} device */
export const isNetwork = device => device.startsWith('network.')

/**
 * The valid entries of a boot order.
 * @param {Devices} devices
 */
export const bootDevices = ({ disks, drives, interfaces }) =>
  [...disks.map(({ name }) => name), ...drives.length ? ['cdrom'] : [], ...interfaces.map(({ name }) => `network.${name}`)]

/**
 * The order in which the firmware tries the devices. Unlisted disks and drives come last, and unlisted adapters are not used.
 * @param {string[]} boot
 * @param {string[]} devices
 */
export const effectiveOrder = (boot, devices) =>
  [...new Set([...boot.filter(device => devices.includes(device)), ...devices.filter(device => !isNetwork(device))])]

/** @param {string} device */
export const bootLabel = device => device === 'cdrom' ? 'CD-ROM' : isNetwork(device) ? `Network ${device.split('.')[1]}` : `Disk ${device}`
