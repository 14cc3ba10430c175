// Provisioned, allocated and free space of volumes and VMs.
import { bytes, percent } from '../words/numbers.js'

/** @typedef {import('./disks.js').Volume} Volume */
/** @typedef {{ byteCount: number, isThin?: boolean }} Growth a new disk, or the part by which a disk grows */

/**
 * The free space, including that of deleted VMs whose retention period has ended.
 * @param {Volume} volume
 */
export const availableOn = ({ disk }) => (disk.freeByteCount ?? 0) + (disk.reclaimableByteCount ?? 0)

/**
 * Whether the thin disks of a volume can grow beyond its capacity.
 * @param {Volume} volume
 */
export const isOvercommitted = ({ disk }) => (disk.provisionedByteCount ?? 0) > disk.byteCount

/**
 * The volume that a new VM gets.
 * @param {Volume[]} volumes
 * @param {string} label empty for the volume with the most free space
 * @returns {Volume | undefined}
 */
export const selectedVolume = (volumes, label) =>
  volumes.filter(volume => label ? volume.label === label : volume.disk.volumeState !== 'draining').sort((a, b) => availableOn(b) - availableOn(a))[0]

/** @param {Growth[]} disks */
const total = disks => disks.reduce((sum, disk) => sum + disk.byteCount, 0)

/**
 * Why a volume cannot take disks. Thin disks get their space as they are written.
 * @param {Volume | undefined} volume
 * @param {Growth[]} disks
 */
export function spaceProblem(volume, disks) {
  const needed = total(disks.filter(disk => !disk.isThin))
  return volume && needed > availableOn(volume) ? `The disks need ${bytes(needed)}, but ${volume.label} has only ${bytes(availableOn(volume))} free.` : undefined
}

/**
 * The warning that disks overcommit a volume, as a list for `WarningList`.
 * @param {Volume | undefined} volume
 * @param {Growth[]} disks
 */
export function overcommitWarning(volume, disks) {
  if (volume?.disk.provisionedByteCount === undefined || total(disks) <= 0) return []
  const [provisioned, capacity] = [volume.disk.provisionedByteCount + total(disks), volume.disk.byteCount]
  return provisioned <= capacity ? [] : [
    `This overcommits ${volume.label}: its disks can grow to ${bytes(provisioned)}, which is ${percent(provisioned / capacity)} of its ${bytes(capacity)}. `
    + `It has ${bytes(availableOn(volume))} free. If it fills up, its VMs are paused.`,
  ]
}

/**
 * The space that a disk has on its volume.
 * @param {VirtualMachine} machine
 * @param {string} disk
 */
export const allocatedTo = ({ extents, moreExtents }, disk) => total([extents[disk] ?? [], moreExtents?.[disk] ?? []].flat())

/** @typedef {Volume & { fullAt?: string }} Forecast fullAt: when the volume is full at its current growth rate */

/**
 * Sorts volumes by how soon they fill up. Volumes with a forecast come first. Overcommitted volumes follow, because only they can fill
 * up without a change by an administrator. Within these groups, the volume with the smallest free share is first.
 * @param {Volume[]} volumes
 * @param {CapacityWarning[]} forecasts
 * @returns {Forecast[]}
 */
export function byRisk(volumes, forecasts) {
  const time = (/** @type {Forecast} */ { fullAt }) => fullAt ? Date.parse(fullAt) : Number.MAX_SAFE_INTEGER
  return volumes.map(volume => ({ ...volume, fullAt: forecasts.find(forecast => forecast.volume === volume.label)?.fullAt }))
    .sort((a, b) => time(a) - time(b) || Number(isOvercommitted(b)) - Number(isOvercommitted(a)) || b.usedPart - a.usedPart)
}
