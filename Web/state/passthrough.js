/** @param {DeviceEntry} entry */
export const entryText = ({ node, address }) => `${node}:${address}`

/**
 * The vendor and product IDs as lspci and lsusb show them.
 * @param {DeviceIdentity} identity
 */
export const identityText = ({ vendor, product }) => [vendor, product].map(id => id.toString(16).padStart(4, '0')).join(':')

/**
 * Whether an entry of a mapping selects a device.
 * @param {DeviceEntry} entry
 * @param {string} node the node that has the device
 * @param {HostDevice} device
 */
export const selects = ({ node: owner, address }, node, device) => owner === node && (device.address === address
  || (device.kind === 'pci' ? device.address.startsWith(`${address}.`) : device.serial !== undefined && address === `serial:${device.serial}`))

/**
 * The mapping of each host device of a VM.
 * @param {VMDefinition} definition
 */
export const hostDevicesOf = ({ pciDevices = [], usbDevices = [] }) => [...pciDevices, ...usbDevices]

/**
 * Whether a drain must restart the VM, because it cannot migrate.
 * @param {VMStatus} vm
 */
export const needsRestartToDrain = ({ machine, policy }) => hostDevicesOf(machine.definition).length > 0 && policy?.departure !== 'stop'
