// The settings of a VM that the console edits from the node's description of them (`GET /v1/vm-settings`), without code of their own.
import { quoted } from '../words/shell.js'

/** @typedef {Record<string, string>} SettingsForm the edited settings by their `apus vm set` key; an empty text removes the value */
/** @typedef {{ key: string, label: string, setting: SettingInfo, owner: object }} SettingField owner: the definition or the device */

/** The settings that have their own controls. */
const custom = {
  vm: 'name description tags template memory vcpus maxMemory maxVcpus cdrom boot vnc onCrash secureBoot tpm secureBootKeys'.split(' '),
  disk: ['bus', 'iops', 'bandwidth'],
  adapter: ['model', 'rate', 'macFilter', 'addresses'],
}

/**
 * The other settings of a VM and its devices.
 * @param {VMSettingTable | undefined} table undefined while it loads
 * @param {VMDefinition} definition
 * @returns {SettingField[]}
 */
export function settingFields(table, definition) {
  const of = (/** @type {keyof typeof custom} */ section) => (table?.[section] ?? []).filter(({ key, isSettable }) => isSettable && !custom[section].includes(key))
  /** @param {'disk' | 'adapter'} section @param {{ name: string }[]} devices */
  const ofDevices = (section, devices) => devices.flatMap(owner =>
    of(section).map(setting => ({ key: `${setting.key}.${owner.name}`, label: `${setting.label} of ${section} ${owner.name}`, setting, owner })))
  return [
    ...of('vm').map(setting => ({ key: setting.key, label: setting.label, setting, owner: definition })),
    ...ofDevices('disk', definition.disks), ...ofDevices('adapter', definition.interfaces),
  ]
}

/**
 * The value of a setting as text; empty if it has none. A size is in MiB.
 * @param {SettingField} field
 */
export function textOf({ setting, owner }) {
  const value = Reflect.get(owner, setting.property) ?? setting.absentValue ?? ''
  // An enum with associated values, such as the firmware, is an object with one key.
  return Array.isArray(value) ? value.join() : typeof value === 'object' ? Object.keys(value)[0] : String(value)
}

/**
 * The definition with the edited settings.
 * @param {VMDefinition} definition
 * @param {VMSettingTable | undefined} table
 * @param {SettingsForm} form
 * @returns {VMDefinition}
 */
export function withSettings(definition, table, form) {
  const next = { ...definition, disks: definition.disks.map(disk => ({ ...disk })), interfaces: definition.interfaces.map(adapter => ({ ...adapter })) }
  for (const field of settingFields(table, next)) {
    const { key, setting, owner } = field
    const text = form[key]?.trim()
    if (text === undefined || text === textOf(field)) continue
    const current = Reflect.get(owner, setting.property)
    const words = setting.isList ? text.split(/[\s,]+/).filter(Boolean) : [text || (setting.defaultValue ?? '')].filter(Boolean)
    const values = words.filter(word => word !== setting.absentValue).map(word =>
      setting.type === 'boolean' ? word === 'true'
        : setting.type === 'integer' || setting.type === 'size' ? Number(word)
        : typeof current === 'object' && !setting.isList ? { [word]: {} } : word)
    Reflect.set(owner, setting.property, setting.isList && values.length ? values : values[0])
  }
  // As in `apus vm set`. The node restores the enrolled keys if the VM keeps Secure Boot.
  if (next.firmware !== definition.firmware) Object.assign(next, { secureBoot: undefined, tpm: undefined })
  if (next.firmware !== definition.firmware || next.guest !== definition.guest) next.secureBootKeys = undefined
  return next
}

/**
 * The changed settings as arguments of `apus vm set`.
 * @param {VMSettingTable | undefined} table
 * @param {VMDefinition} before
 * @param {VMDefinition} after
 */
export function settingArguments(table, before, after) {
  const old = new Map(settingFields(table, before).map(field => [field.key, textOf(field)]))
  return settingFields(table, after).flatMap(field => {
    const [text, { type, defaultValue = '', removalWord }] = [textOf(field), field.setting]
    if (text === (old.get(field.key) ?? defaultValue)) return []
    return [`${field.key}=${text ? quoted(type === 'size' ? `${text}MiB` : text) : removalWord}`]
  })
}
