// The CLI commands that make the same change as a dialog.
import { shownName } from '../words/names.js'
import { quoted } from '../words/shell.js'
import { linkOf } from './adapters.js'
import { securityOf } from './secure-boot.js'
import { textOf } from './settings.js'

/** @param {number} mebibytes */
const size = mebibytes => mebibytes % 1024 ? `${mebibytes}MiB` : `${mebibytes / 1024}GiB`

/**
 * The value of a setting as `apus vm set` takes it.
 * @param {SettingInfo} setting
 * @param {object} owner
 */
function argumentOf(setting, owner) {
  const { key, type, property, removalWord = 'none' } = setting
  const value = Reflect.get(owner, property)
  if (key === 'cdrom' && value) return value.map((/** @type {CDROMDrive} */ { image }) => image ?? 'empty').join()
  if (type === 'rate' || key === 'iops') {
    return !value ? removalWord : key === 'bandwidth' ? `${value / 2 ** 20}MiB/s` : key === 'rate' ? `${value / 1e6}Mbit/s` : String(value)
  }
  const text = textOf(setting, owner)
  return !text ? removalWord : type === 'boolean' ? (text === 'true' ? 'yes' : 'no') : type === 'size' ? size(value) : quoted(text)
}

/**
 * @param {SettingInfo[]} settings
 * @param {object} before
 * @param {object} after
 * @param {string} [suffix] names the device
 */
const changedSettings = (settings, before, after, suffix = '') => settings
  .filter(setting => setting.isSettable && setting.key !== 'name' && argumentOf(setting, before) !== argumentOf(setting, after))
  .map(setting => `${setting.key}${suffix}=${argumentOf(setting, after)}`)

/**
 * @template {VMDisk | VMInterface} Device
 * @param {{ key: string, settings: SettingInfo[], valueOf: (device: Device) => string, defaults: Partial<Device> }} kind
 *   defaults: what `apus vm set` gives a new device
 * @param {Device[]} before
 * @param {Device[]} after
 */
const changedDevices = ({ key, settings, valueOf, defaults }, before, after) => [
  ...after.flatMap(device => {
    const old = before.find(({ name }) => name === device.name)
    return [
      ...old && valueOf(old) === valueOf(device) ? [] : [`${key}.${device.name}=${valueOf(device)}`],
      ...changedSettings(settings, old ?? defaults, device, `.${device.name}`),
    ]
  }),
  ...before.filter(old => after.every(({ name }) => name !== old.name)).map(({ name }) => `${key}.${name}=none`),
]

/**
 * The arguments of `apus vm set` that turn one definition into another.
 * @param {VMSettingTable} table
 * @param {VMDefinition} before
 * @param {VMDefinition} after
 */
export function setArguments(table, before, after) {
  const keepsFirmware = Object.keys(before.firmware)[0] === Object.keys(after.firmware)[0]
  // The firmware and the guest type determine the defaults of Secure Boot and the TPM.
  const implied = securityOf({ ...after, secureBoot: keepsFirmware ? before.secureBoot : undefined, tpm: keepsFirmware ? before.tpm : undefined })
  const keys = after.secureBootKeys ?? before.secureBootKeys
  return [
    ...changedSettings(table.vm, { ...before, ...implied }, { ...after, ...securityOf(after), secureBootKeys: keys }),
    ...changedDevices({
      key: 'disk', settings: table.disk, defaults: { bus: before.disks[0]?.bus },
      valueOf: (/** @type {VMDisk} */ disk) => size(disk.byteCount / 2 ** 20) + (disk.isThin ? ',thin' : ''),
    }, before.disks, after.disks),
    ...changedDevices({
      key: 'network', settings: table.adapter, defaults: { model: before.interfaces[0]?.model, hasMACFilter: true },
      valueOf: (/** @type {VMInterface} */ adapter) => linkOf(adapter),
    }, before.interfaces, after.interfaces),
  ]
}

/**
 * The command line for a change; empty if nothing changes.
 * @param {VMSettingTable} table
 * @param {VMDefinition} before
 * @param {VMDefinition} after
 */
export function changeCommand(table, before, after) {
  const settings = setArguments(table, before, after)
  return [
    settings.length > 0 && ['apus vm set', before.name, ...settings].join(' '),
    shownName(after) && shownName(after) !== shownName(before) && `apus vm rename ${before.name} ${quoted(shownName(after))}`,
  ].filter(Boolean).join(' && ')
}
