import { volumeActions } from '../actions/volumes.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { ComplaintList } from '../parts/lists.js'
import { ConditionText } from '../parts/sign.js'
import { SpaceBar } from '../parts/space-bar.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { eventsAbout, pageOf } from '../state/address.js'
import { useCapacity } from '../state/capacity.js'
import { isLoaded } from '../state/cluster.js'
import { complaintsOf } from '../state/complaints.js'
import { diskAge, imageOf, metadataByteCount, otherCluster, unreadVolumes, unusedVolumesOf, volumesOf } from '../state/disks.js'
import { problemsOfVolume } from '../state/protection.js'
import { byRisk, isOvercommitted } from '../state/space.js'
import { useCluster, useStore } from '../state/store.js'
import { accessOf, ageText, conditionText, machineCondition, volumeCondition } from '../words/conditions.js'
import { bytes, counted, grouped, outOf, percent } from '../words/numbers.js'
import { quoted } from '../words/shell.js'
import { bytesOrUnknown, firstToFill } from '../words/space.js'
import { ExtentMap } from './extent-map.js'
import { History } from './load-history.js'
import { Missing } from './missing.js'

const backendNames = { local: 'Local disk', ceph: 'Ceph image', nfs: 'NFS file' }

/**
 * The page of a volume.
 * @param {{ name: string }} props name: its label, or the disk ID of a volume that the cluster does not use
 */
export function VolumePage({ name }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const volume = byRisk(volumesOf(cluster), useCapacity()).find(({ label }) => label === name) ?? unusedVolumesOf(cluster).find(({ id }) => id === name)
  if (unreadVolumes(cluster).includes(name)) return h(UnreadVolume, { label: name, cluster })
  if (!volume) return h(Missing, { what: 'volume', name, isLoading: !isLoaded(cluster, 'disks') })
  const { label, disk, usedPart } = volume
  const is = volumeCondition(volume, cluster)
  const isUsed = disk.volumeState !== 'unused'
  const problems = isUsed ? problemsOfVolume(label, cluster) : []
  const notes = [
    conditionText(is), `${outOf(bytes(disk.byteCount * usedPart), bytes(disk.byteCount))} used, ${percent(usedPart)}`,
    disk.volumeState === 'draining' && 'It accepts no new VMs', disk.requiresEncryption && 'Encryption required',
    otherCluster(disk) && `It belongs to the cluster ${otherCluster(disk)}`,
  ]
  return h(Page, { title: label, note: conditionText(is), actions: volumeActions(label, disk, session), shell: `apus disk show ${quoted(name)}` },
    h(Heading, { title: label, is, note: `${notes.filter(Boolean).join('. ')}.` }),
    problems.length > 0 && h('div.attention', h(ComplaintList, { items: complaintsOf(problems) })),
    disk.grownByteCount && isUsed
      && h('p.attention', `The ${disk.backend ? 'disk' : 'LUN'} has grown to ${bytes(disk.grownByteCount)}. Grow the volume to use the new space.`),
    isUsed && together(h(Space, { volume, ageSeconds: diskAge(disk, cluster) }), h(VMs, { volume, cluster })),
    h('section', h('h2.subhead', 'Layout', h('span.quiet', 'A thick disk needs contiguous free space.')), h(ExtentMap, { disk })),
    h('div.columns', h(Details, { volume }), h('section',
      h('h2.subhead', 'Access', h('a', { href: eventsAbout(label) }, `All events for ${label}`)),
      h('dl.facts', [...cluster.nodes.values()].flatMap(node => [
        h('dt', { key: node.name }, node.name), h('dd', { key: `${node.name}:` }, h(ConditionText, { is: accessOf(node, disk, cluster) })),
      ])))),
    isUsed && 'clusterSharedVolume' in disk.content
      && h('section', h(History, { subject: disk.content.clusterSharedVolume.id, tops: { room: disk.byteCount } })))
}

/**
 * A volume that the node could not read since this page was opened.
 * @param {{ label: string, cluster: Cluster }} props
 */
function UnreadVolume({ label, cluster }) {
  const is = volumeCondition({ label }, cluster)
  return h(Page, { title: label, note: conditionText(is), actions: [] },
    h(Heading, { title: label, is, note: `${conditionText(is)}.` }),
    h('div.attention', h(ComplaintList, { items: complaintsOf(problemsOfVolume(label, cluster)) })),
    h('p', 'The space and the VMs of this volume are unknown until the storage responds. ', h('a', { href: eventsAbout(label) }, `All events for ${label}`)))
}

/** @param {{ volume: import('../state/space.js').Forecast, ageSeconds?: number }} props */
function Space({ volume, ageSeconds }) {
  const { byteCount, provisionedByteCount, allocatedByteCount, freeByteCount } = volume.disk
  /** @param {string} title @param {number | undefined} count @param {ReactNode} [note] */
  const figure = (title, count, note) => h('div', h('dt', title), h('dd', bytesOrUnknown(count), note))
  return h('section',
    h('h2.subhead', 'Space', ageSeconds !== undefined && h('span.unknown', `These values are ${ageText(ageSeconds)} old.`)),
    h('dl.figures',
      figure('Capacity', byteCount),
      figure('Provisioned', provisionedByteCount, provisionedByteCount !== undefined
        && h('small', ` ${percent(provisionedByteCount / byteCount)}${isOvercommitted(volume) ? ', overcommitted' : ''}`)),
      figure('Allocated', allocatedByteCount),
      figure('Free', freeByteCount)),
    h(SpaceBar, { volume }),
    (volume.fullAt || isOvercommitted(volume)) && h('p', firstToFill([volume]), ' If the volume is full, VMs that write to thin disks are paused.'))
}

const vmsShown = 25

/** @param {{ volume: import('../state/disks.js').Volume, cluster: Cluster }} props */
function VMs({ volume: { label, disk }, cluster }) {
  const [showsAll, setShowsAll] = useState(false)
  const rows = [...disk.machines ?? []].sort((a, b) => b.allocatedByteCount - a.allocatedByteCount)
  /** @param {typeof rows[0]} row */
  const record = ({ name, provisionedByteCount, allocatedByteCount }) => ({
    VM: vmLabel(name), State: cluster.machines.get(name)?.state, Owner: cluster.machines.get(name)?.owner,
    'Provisioned (bytes)': provisionedByteCount, 'Allocated (bytes)': allocatedByteCount,
  })
  return h('section',
    h('h2.subhead', 'VMs', rows.length > 1 && h('span.quiet', `${counted(rows.length, 'VM')}, the largest first`)),
    rows.length === 0 ? h('p.quiet', 'No VM has a disk on this volume.') : table({ name: `VMs on ${label}`, rows, record },
      heads({ VM: '', State: '', Owner: 'less', Provisioned: 'number', Allocated: 'number' }),
      h('tbody', (showsAll ? rows : rows.slice(0, vmsShown)).map(({ name, provisionedByteCount, allocatedByteCount }) => {
        const vm = cluster.machines.get(name)
        return h('tr', { key: name },
          h('th.wrap', { scope: 'row' }, h(VMLink, { name })), h('td', vm && h(ConditionText, { is: machineCondition(vm) })), h('td.less', vm?.owner),
          h('td.number', bytes(provisionedByteCount)), h('td.number', bytes(allocatedByteCount)))
      }))),
    !showsAll && rows.length > vmsShown && h('button.button.is-slim', { onClick: () => setShowsAll(true) }, `Show all ${grouped(rows.length)} VMs`))
}

/** @param {{ volume: import('../state/disks.js').Volume }} props */
function Details({ volume: { disk, largestFree } }) {
  const images = disk.extents.filter(({ name }) => imageOf(name))
  /** @param {string} label @param {ReactNode} value */
  const fact = (label, value) => Boolean(value) && together(h('dt', label), h('dd', value))
  return h('section', h('h2.subhead', 'Details'), h('dl.facts',
    fact('Location', disk.backend ? `${backendNames[disk.backend.kind]} ${disk.backend.location}` : `LUN ${disk.lun}, ${disk.vendor} ${disk.product}`),
    fact('Disk ID', h('small', disk.id)),
    fact('Contiguous free space', bytes(largestFree)),
    fact('Images', images.length && h('a', { href: pageOf('images') }, bytes(images.reduce((sum, { extent }) => sum + extent.byteCount, 0)))),
    fact('Deleted VMs', disk.deletedByteCount && h('a', { href: pageOf('deleted-machines') }, bytes(disk.deletedByteCount))),
    fact('Reserved for replicas', disk.reservedByteCount && bytes(disk.reservedByteCount)),
    fact('Being returned to Ceph', disk.pendingDiscardByteCount && bytes(disk.pendingDiscardByteCount)),
    fact('Metadata', bytes(metadataByteCount))))
}
