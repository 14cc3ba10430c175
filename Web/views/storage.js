import { addVolume, quorumActions } from '../actions/cluster.js'
import { addImage } from '../actions/images.js'
import { addShare } from '../actions/shares.js'
import { backendActions, volumeActions } from '../actions/volumes.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { ComplaintList } from '../parts/lists.js'
import { ConditionText, Sign } from '../parts/sign.js'
import { SpaceBar } from '../parts/space-bar.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { useCapacity } from '../state/capacity.js'
import { isLoaded } from '../state/cluster.js'
import { complaintsOf } from '../state/complaints.js'
import { carries, diskAge, isAvailable, isEmpty, unreadVolumes, unreadableName, unusedVolumesOf, volumesOf } from '../state/disks.js'
import { refusal } from '../state/session.js'
import { byRisk, isOvercommitted } from '../state/space.js'
import { useCluster, useStore } from '../state/store.js'
import { accessOf, ageText, volumeCondition } from '../words/conditions.js'
import { bytes, counted, percent } from '../words/numbers.js'
import { bytesOrUnknown, firstToFill, fullText } from '../words/space.js'
import { ClusterKeys } from './encryption-keys.js'
import { Shares } from './shares.js'

/** @typedef {import('../state/space.js').Forecast} Forecast */

/** All volumes, shares, encryption keys and disks. */
export function Storage() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const volumes = byRisk(volumesOf(cluster), useCapacity())
  const isAdministrator = !refusal(session, 'administrator')
  const problems = cluster.status?.protection?.problems.filter(problem => problem.volumes?.length) ?? []
  const sum = (/** @type {(disk: SharedDiskStatus) => number} */ figure) => bytes(volumes.reduce((sum, { disk }) => sum + figure(disk), 0))
  const note = volumes.length === 0 ? 'The cluster has no volume.'
    : `${counted(volumes.length, 'volume')}: ${sum(disk => disk.freeByteCount ?? 0)} free of ${sum(disk => disk.byteCount)}.`
  return h(Page, {
    title: 'Storage', shell: 'apus disk list',
    actions: [[addVolume(session), ...backendActions(cluster, session), addImage(session), addShare(session)], quorumActions(cluster, session)],
  },
    h(Heading, { title: 'Storage', note: isLoaded(cluster, 'disks') && note }),
    problems.length > 0 && h('div.attention', h(ComplaintList, { items: complaintsOf(problems) })),
    volumes.length > 0 && h('section', h('h2.subhead', 'Volumes'), h('p.lead', firstToFill(volumes)), h(Volumes, { volumes, cluster })),
    unreadVolumes(cluster).length > 0 && h('section', h('h2.subhead', 'Volumes'), h('dl.facts', unreadVolumes(cluster).flatMap(label => [
      h('dt', { key: label }, h('a', { href: pageOf('storage', label) }, label)),
      h('dd', { key: `${label}:` }, h(ConditionText, { is: volumeCondition({ label }, cluster) })),
    ]))),
    h(Shares, { mayChange: isAdministrator }),
    h(ClusterKeys, { mayChange: isAdministrator }),
    h('section', h('h2.subhead', 'Disks'), isLoaded(cluster, 'disks') ? h(Disks, { cluster, isAdministrator })
      : h('p.quiet', cluster.status ? 'Unknown. The disks have not responded yet.' : 'Loading…')))
}

/** @param {{ volumes: Forecast[], cluster: Cluster }} props */
function Volumes({ volumes, cluster }) {
  /** @param {Forecast} volume */
  const record = volume => ({
    Volume: volume.label, State: volumeCondition(volume, cluster).word, 'Capacity (bytes)': volume.disk.byteCount,
    'Provisioned (bytes)': volume.disk.provisionedByteCount, 'Allocated (bytes)': volume.disk.allocatedByteCount,
    'Free (bytes)': volume.disk.freeByteCount, Overcommitted: isOvercommitted(volume), 'Full at': volume.fullAt, VMs: volume.disk.machines?.length,
    'Age of the data (seconds)': diskAge(volume.disk, cluster),
  })
  return table({ name: 'volumes', className: 'stacked volumes', rows: volumes, record },
    heads({ Volume: '', State: '', Capacity: 'number', Provisioned: 'number', Allocated: 'number', Free: 'number', Full: '', VMs: 'number' }),
    h('tbody', volumes.map(volume => {
      const { id, label, disk } = volume
      /** @param {string} title @param {ReactNode[]} content */
      const figure = (title, ...content) => h('td.number', { 'data-title': title }, ...content)
      return h('tr', { key: id },
        h('th', { scope: 'row' }, h('a', { href: pageOf('storage', label) }, label), h(SpaceBar, { volume })),
        h('td', { 'data-title': 'State' }, h(ConditionText, { is: volumeCondition(volume, cluster) })),
        figure('Capacity', bytes(disk.byteCount)),
        figure('Provisioned', bytesOrUnknown(disk.provisionedByteCount),
          isOvercommitted(volume) && h('p.small.warning', `Overcommitted: ${percent(Number(disk.provisionedByteCount) / disk.byteCount)}`)),
        figure('Allocated', bytesOrUnknown(disk.allocatedByteCount)),
        figure('Free', bytesOrUnknown(disk.freeByteCount)),
        h('td', { 'data-title': 'Full' }, fullText(volume)),
        figure('VMs', disk.machines?.length ?? 0))
    })))
}

/** @param {SharedDiskStatus} disk */
const locationOf = ({ backend, lun }) => backend ? { local: 'Local', ceph: 'Ceph', nfs: 'NFS' }[backend.kind] : lun

/** @param {{ cluster: Cluster, isAdministrator: boolean }} props */
function Disks({ cluster, isAdministrator }) {
  const disks = [...cluster.disks.values()].sort((a, b) => a.lun - b.lun)
  const nodes = [...cluster.nodes.values()]
  const unused = new Set(unusedVolumesOf(cluster).map(({ id }) => id))
  /** @param {SharedDiskStatus} disk */
  const record = disk => ({
    LUN: locationOf(disk), Content: carries(disk), 'Size (bytes)': disk.byteCount, ID: disk.id,
    Nodes: nodes.filter(node => accessOf(node, disk, cluster).tone === 'good').map(node => node.name).join(' '),
  })
  return disks.length === 0 ? h('p.quiet', 'No disks were found.') : table({ name: 'disks', rows: disks, record },
    h('thead', h('tr',
      h('th.number', 'LUN'), h('th', 'Content'), h('th.number', 'Size'), h('th.less', 'ID'),
      nodes.map(node => h('th.who', { key: node.name }, node.name)), h('td.less'))),
    h('tbody', disks.map(disk => h('tr', { key: disk.id },
      h('td.number', locationOf(disk)),
      h('th', { scope: 'row' }, unused.has(disk.id) ? h('a', { href: pageOf('storage', disk.id) }, carries(disk)) : carries(disk),
        h(Age, { seconds: diskAge(disk, cluster) }),
        h(RecoveryButtons, { disk, label: unused.has(disk.id) && 'clusterSharedVolume' in disk.content ? disk.content.clusterSharedVolume.label : unreadableName(disk) })),
      h('td.number', disk.byteCount > 0 && bytes(disk.byteCount)),
      h('td.less.quiet', disk.id),
      nodes.map(node => h('td.who', { key: node.name }, h(Access, { is: accessOf(node, disk, cluster) }))),
      h('td.number.less', isAdministrator && diskAge(disk, cluster) === undefined && isAvailable(disk)
        && (isEmpty(disk) || disk.volumeState === 'unused')
        && h('a.button.is-slim', { href: `${pageOf('add-volume')}?disk=${encodeURIComponent(disk.id)}` }, 'Use as volume…'))))))
}

/**
 * The actions of a volume that is not in the list of volumes, because it is unreadable or belongs to another cluster.
 * @param {{ disk: SharedDiskStatus, label?: string }} props label: absent for all other disks
 */
function RecoveryButtons({ disk, label }) {
  const session = useStore(state => state.session)
  const actions = label ? volumeActions(label, disk, session).flat().filter(action => !action.reason) : []
  return actions.length > 0 && h('p.row', actions.map(({ label: verb, to, run }) =>
    h(to ? 'a.button.is-slim' : 'button.button.is-slim', { key: verb, href: to, onClick: run, 'aria-label': `${verb} ${label}` }, verb)))
}

/** @param {{ seconds?: number }} props */
const Age = ({ seconds }) => seconds !== undefined && h('p.small.unknown', `Last read ${ageText(seconds)} ago`)

/** @param {{ is: Condition }} props */
const Access = ({ is }) => h('span', { title: is.word }, h(Sign, { name: is.sign, tone: is.tone, word: is.word }))
