import { byName } from '../words/numbers.js'
import { delayOf, isLoaded } from './cluster.js'
import { remembered } from './machines.js'

/** @typedef {{ id: string, label: string, disk: SharedDiskStatus, usedPart: number, largestFree: number }} Volume */
/** @typedef {{ name?: string, byteOffset: number, byteCount: number, isDeleted?: boolean }} Piece name: MACHINE/DISK; absent where nothing lies */

/**
 * The volumes of the cluster, by name.
 * @param {Cluster} cluster
 */
export const volumesOf = cluster => allVolumes(cluster).filter(({ disk }) => disk.volumeState !== 'unused')

/**
 * The age of the data of a disk in seconds; undefined if the data is current.
 * @param {SharedDiskStatus} disk
 * @param {Cluster} cluster
 */
export const diskAge = (disk, cluster) => disk.ageSeconds ?? delayOf(cluster, 'disks')

/**
 * The labels of the volumes that only the cluster's problems name. A page that is opened during a storage outage has no disks.
 * @param {Cluster} cluster
 */
export const unreadVolumes = cluster => isLoaded(cluster, 'disks') ? []
  : [...new Set(cluster.status?.protection?.problems.flatMap(problem => problem.volumes ?? []))].sort(byName)

/**
 * The volume of a disk. A new disk is created on the volume that has the ownership record of its VM.
 * @param {Cluster} cluster
 * @param {VirtualMachine} machine
 * @param {string} disk
 */
export const volumeOfDisk = (cluster, { extents, ownershipSlot }, disk) => volumesOf(cluster).find(({ id }) => id === (extents[disk] ?? ownershipSlot).disk)

/**
 * The volumes that have disks of a VM.
 * @param {Cluster} cluster
 * @param {VirtualMachine} machine
 */
export const volumesOfVM = (cluster, { extents }) => volumesOf(cluster).filter(({ id }) => Object.values(extents).some(extent => extent.disk === id))

/** @param {Cluster} cluster */
export const usesNFS = cluster => volumesOf(cluster).some(({ disk }) => disk.backend?.kind === 'nfs')

/**
 * The volumes that the nodes can read but the cluster does not use, such as those of a lost cluster. A removed volume is not among them.
 * @param {Cluster} cluster
 */
export const unusedVolumesOf = cluster => allVolumes(cluster).filter(({ disk }) => disk.volumeState === 'unused' && !isAvailable(disk))

/**
 * Whether Create volume offers a LUN. A removed volume stays on its LUN, but has no extents.
 * @param {SharedDiskStatus} disk
 */
export const isAvailable = disk => !disk.backend && !isWitness(disk)
  && (!('clusterSharedVolume' in disk.content) || disk.volumeState === 'unused' && disk.extents.length === 0 && !otherCluster(disk))

/**
 * The name of the other cluster that a volume belongs to; undefined if it is this cluster's, or was released.
 * @param {SharedDiskStatus} disk
 */
export const otherCluster = ({ isForeign, owner }) => isForeign && !owner?.isReleased ? owner?.name : undefined

const leadingMetadata = 17 * 2 ** 20
const trailingMetadata = 2 ** 20
/** The bytes at both ends of every volume that hold its metadata. */
export const metadataByteCount = leadingMetadata + trailingMetadata

/** @type {(cluster: Cluster) => Volume[]} */
const allVolumes = remembered(cluster => cluster.disks, disks => [...disks.values()].flatMap(disk => {
  if (!('clusterSharedVolume' in disk.content)) return []
  const free = pieces(disk).filter(piece => !piece.name).map(({ byteOffset, byteCount }) =>
    Math.min(byteOffset + byteCount, disk.byteCount - trailingMetadata) - Math.max(byteOffset, leadingMetadata))
  return {
    id: disk.id, label: disk.content.clusterSharedVolume.label, disk,
    usedPart: 1 - (disk.freeByteCount ?? 0) / disk.byteCount, largestFree: Math.max(0, ...free),
  }
}).sort((a, b) => byName(a.label, b.label)))

/**
 * A volume from its first block to its last: what lies there, and the room between.
 * @param {SharedDiskStatus} disk
 * @returns {Piece[]}
 */
export function pieces(disk) {
  /** @type {Piece[]} */
  const all = []
  let end = 0
  for (const { name, extent } of [...disk.extents].sort((a, b) => a.extent.byteOffset - b.extent.byteOffset)) {
    if (extent.byteOffset > end) all.push({ byteOffset: end, byteCount: extent.byteOffset - end })
    const isDeleted = disk.deletedExtents?.some(deleted => deleted.byteOffset === extent.byteOffset)
    all.push({ name, byteOffset: extent.byteOffset, byteCount: extent.byteCount, ...isDeleted && { isDeleted } })
    end = extent.byteOffset + extent.byteCount
  }
  if (end < disk.byteCount) all.push({ byteOffset: end, byteCount: disk.byteCount - end })
  return all
}

/**
 * The image that an extent holds; undefined for all others.
 * @param {string} name of the extent
 */
export const imageOf = name => name.startsWith('.image/') ? name.slice('.image/'.length) : undefined

/**
 * The label of a backend disk that the node cannot read, or its ID if it has no label; undefined for other disks.
 * @param {SharedDiskStatus} disk
 */
export const unreadableName = ({ id, content, backend, byteCount }) => backend && byteCount === 0 && 'damaged' in content
  ? /^volume (.+?) is unreadable: /.exec(content.damaged.description)?.[1] ?? id : undefined

/** @param {SharedDiskStatus} disk */
export function carries(disk) {
  const { content } = disk
  if ('damaged' in content && unreadableName(disk)) return content.damaged.description.replace(/^./, first => first.toUpperCase())
  if ('empty' in content) return 'Empty'
  if ('clusterSharedVolume' in content) {
    const { label } = content.clusterSharedVolume
    if (disk.volumeState !== 'unused') return `Volume ${label}`
    const volume = `${disk.extents.length ? 'Volume' : 'Empty volume'} ${label}`
    return otherCluster(disk) ? `${volume} of the cluster ${otherCluster(disk)}` : `${volume}, not used by this cluster`
  }
  if ('damaged' in content) return `Damaged: ${content.damaged.description}`
  const { description } = content.foreign
  return isWitness({ content }) ? description[0].toUpperCase() + description.slice(1) : `Foreign data: ${description}`
}

/** @param {Pick<SharedDiskStatus, 'content'>} disk */
export const isWitness = ({ content }) => 'foreign' in content && content.foreign.description.startsWith('witness disk')

/** @param {SharedDiskStatus} disk */
export const isEmpty = disk => 'empty' in disk.content
