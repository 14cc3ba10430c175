/** @typedef {Record<string, string>} LimitsForm the typed limits by their `apus vm set` key, such as `iops.root`; empty for unlimited */

const kinds = {
  iops: { field: 'iopsLimit', factor: 1, unit: '', label: 'IOPS' },
  bandwidth: { field: 'bytesPerSecondLimit', factor: 2 ** 20, unit: 'MiB/s', label: 'MiB/s' },
  rate: { field: 'bitsPerSecondLimit', factor: 1e6, unit: 'Mbit/s', label: 'Mbit/s' },
}

/**
 * The limits that a disk or an adapter can have, each with its current value in display units.
 * @param {VMDisk | VMInterface} device
 */
const limitsOf = device => /** @type {(keyof typeof kinds)[]} */ ('mac' in device ? ['rate'] : ['iops', 'bandwidth']).map(kind => {
  const value = Reflect.get(device, kinds[kind].field)
  return { ...kinds[kind], key: `${kind}.${device.name}`, text: value === undefined ? '' : String(value / kinds[kind].factor) }
})

/** @param {VMDefinition} definition */
const allLimits = ({ disks, interfaces }) => [...disks, ...interfaces].flatMap(limitsOf)

/** @param {VMDefinition} definition @returns {LimitsForm} */
export const limitsForm = definition => Object.fromEntries(allLimits(definition).map(({ key, text }) => [key, text]))

/**
 * @template {VMDisk | VMInterface} Device
 * @param {Device} device
 * @param {LimitsForm} form
 * @returns {Device}
 */
export function withLimits(device, form) {
  const result = { ...device }
  for (const { key, field, factor } of limitsOf(device)) {
    if (form[key]) Reflect.set(result, field, Math.round(Number(form[key]) * factor))
    else Reflect.deleteProperty(result, field)
  }
  return result
}

/**
 * The changed limits as arguments of `apus vm set`.
 * @param {VMDefinition} before
 * @param {VMDefinition} after
 */
export function limitSettings(before, after) {
  const old = limitsForm(before)
  return allLimits(after).filter(({ key, text }) => text !== (old[key] ?? '')).map(({ key, text, unit }) => `${key}=${text ? text + unit : 'none'}`)
}

/**
 * "Limit: 500 IOPS, 50 MiB/s", or an empty text.
 * @param {VMDisk | VMInterface} device
 */
export function limitsLabel(device) {
  const parts = limitsOf(device).filter(({ text }) => text).map(({ text, label }) => `${text} ${label}`)
  return parts.length ? `Limit: ${parts.join(', ')}` : ''
}
