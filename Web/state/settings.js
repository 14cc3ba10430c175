// Reads and writes the settings of a VM through the node's description of them (`GET /v1/vm-settings`).

/** @typedef {'vm' | 'disk' | 'adapter'} Section */

/** The settings that have a control in a dialog. Any other setting gets a generic control, so that a new setting needs no code here. */
const inDialogs = {
  vm: ('name description tags template memory minMemory memoryPriority maxMemory vcpus maxVcpus cpu cpuFeatures machine pciLayout guest clock '
    + 'firmware secureBoot tpm secureBootKeys cdrom boot pciDevices usbDevices usb vnc onCrash resetConnections faultTolerance backupFreeze '
    + 'needsBackup sharedMemory').split(' '),
  disk: 'bus iops bandwidth'.split(' '),
  adapter: 'model vlans queues rate macFilter router addresses inbound outbound ruleSets'.split(' '),
}

/**
 * The settings of a section that get a generic control.
 * @param {VMSettingTable | undefined} table undefined while it loads
 * @param {Section} section
 */
export const otherSettings = (table, section) => (table?.[section] ?? []).filter(({ key, isSettable }) => isSettable && !inDialogs[section].includes(key))

/**
 * The value of a setting as text; empty if it has none. A size is in MiB.
 * @param {SettingInfo} setting
 * @param {object} owner the definition or the device
 */
export function textOf(setting, owner) {
  const value = Reflect.get(owner, setting.property) ?? setting.absentValue ?? ''
  // An enum with associated values, such as the firmware, is an object with one key.
  return Array.isArray(value) ? value.join() : typeof value === 'object' ? Object.keys(value)[0] : String(value)
}

/**
 * Sets a setting from text. Empty text selects the default, which is sent as an absent field.
 * @template {object} Owner
 * @param {Owner} owner
 * @param {SettingInfo} setting
 * @param {string} text
 * @returns {Owner}
 */
export function withSetting(owner, { property, type, isList, defaultValue = '', absentValue }, text) {
  const words = (isList ? text.split(/[\s,]+/) : [text.trim() || defaultValue]).filter(word => word && word !== absentValue)
  const values = words.map(word => type === 'boolean' ? word === 'true' : ['integer', 'size', 'rate'].includes(type) ? Number(word) : word)
  return { ...owner, [property]: isList && values.length ? values : values[0] }
}
