/** A small, empty virtio disk that makes Windows install its storage driver. `apus vm virtio --prepare` adds the same disk. */
export const driverDisk = { name: 'vio', byteCount: 2 ** 20 }

/** @param {VMDisk} disk */
const isEmulated = ({ bus = 'virtio' }) => !bus.startsWith('virtio')

/**
 * Lists the emulated devices with their bus or model.
 * @param {VMDefinition} definition
 */
export const emulatedDevices = ({ disks, interfaces }) => [
  ...disks.filter(isEmulated).map(({ name, bus }) => `${name} (${bus})`),
  ...interfaces.filter(({ model }) => model).map(({ name, model }) => `${name} (${model})`),
]

/**
 * Returns the definition with virtio devices. Disks on virtio-scsi keep their bus.
 * @param {VMDefinition} definition
 * @returns {VMDefinition}
 */
export const withVirtio = definition => ({
  ...definition,
  disks: definition.disks.map(disk => isEmulated(disk) ? { ...disk, bus: undefined } : disk),
  interfaces: definition.interfaces.map(adapter => ({ ...adapter, model: undefined })),
})

/**
 * Whether the VM has emulated disks and no virtio-blk disk. Windows would not boot after a switch.
 * @param {VMDefinition} definition
 */
export const lacksVirtioDisk = ({ disks }) => disks.some(isEmulated) && disks.every(({ bus }) => bus)
