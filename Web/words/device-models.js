/** @type {Record<DiskBus, string>} */
export const busLabels = { virtio: 'VirtIO', 'virtio-scsi': 'VirtIO SCSI', sata: 'SATA', pvscsi: 'VMware PVSCSI', ide: 'IDE' }

/** @type {Record<AdapterModel, string>} */
export const modelLabels = { virtio: 'VirtIO', e1000e: 'Intel E1000E', vmxnet3: 'VMware VMXNET3', e1000: 'Intel E1000' }

/**
 * `, SATA` for the description of a disk; empty for virtio.
 * @param {{ bus?: DiskBus }} disk
 */
export const busSuffix = ({ bus }) => bus ? `, ${busLabels[bus]}` : ''

/**
 * `, Intel E1000E` for the description of an adapter; empty for virtio.
 * @param {{ model?: AdapterModel }} adapter
 */
export const modelSuffix = ({ model }) => model ? `, ${modelLabels[model]}` : ''
