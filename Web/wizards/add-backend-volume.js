import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { pageOf, useAddress } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { unusedDiskOptions } from '../state/devices.js'
import { unusedVolumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { useShares } from '../views/shares.js'
import { bytes, listed } from '../words/numbers.js'
import { Close, Problem, Wizard, useStep } from './wizard.js'

/** @typedef {{ monitors: string, user: string, key: string }} CephAccess */

/**
 * Converts the value of a size field to bytes, in whole MiB.
 * @param {string} gibibytes
 */
export const byteCountOf = gibibytes => gibibytes === '' ? undefined : Math.round(Number(gibibytes) * 1024) * 2 ** 20

/** @param {{ access: CephAccess, set: (access: CephAccess) => void, keyHint: string }} props */
export const CephFields = ({ access, set, keyHint }) => together(
  h(TextField, {
    label: 'Monitors', hint: 'The value of mon_host in ceph.conf.', value: access.monitors, set: monitors => set({ ...access, monitors }),
  }),
  h(TextField, { label: 'Ceph user', value: access.user, set: user => set({ ...access, user }) }),
  h(TextField, {
    label: 'Key', hint: keyHint, value: access.key, set: key => set({ ...access, key }), attributes: { type: 'password', autoComplete: 'new-password' },
  }))

/** Creates or attaches a volume in a directory, in a file or on a block device. */
export function AddLocalVolume() {
  const isSingle = useCluster().nodes.size <= 1
  const [path, setPath] = useState(useAddress().query.get('path') ?? '')
  /** @type {Answer<NodeDevices>} */
  const { answer: devices, problem } = useAnswer(isSingle ? route('node', 'devices') : undefined)
  const disks = unusedDiskOptions(devices?.disks ?? [])
  const isDisk = disks.some(([disk]) => disk === path)
  return h(BackendWizard, {
    title: 'Add local volume', kind: 'local', source: { path: path.trim() }, isReady: isSingle && path.trim().startsWith('/'),
    text: isSingle ? 'Only this node can access a local volume. You must drain and remove it before you add a node.'
      : 'A local volume needs a cluster of one node. Add a volume on a SAN, Ceph or NFS instead.',
    sizeHint: isDisk ? undefined : 'The size of a new volume. Leave it empty for a block device or an existing volume.',
    fields: together(
      h(ChoiceField, {
        label: 'Disk', value: isDisk ? path : '', set: setPath, options: [['', 'Directory, file or other device'], ...disks],
        hint: isDisk ? 'The volume uses the whole disk.'
          : problem ?? devices?.problem ?? (devices && disks.length === 0 ? 'This host has no unused disk.' : undefined),
      }),
      h(TextField, {
        label: 'Path', hint: 'The absolute path of an empty directory, a file or an empty block device.', value: path, set: setPath,
      })),
  })
}

/** Creates or attaches a volume on an RBD image. */
export function AddCephVolume() {
  const [pool, setPool] = useState('')
  const [image, setImage] = useState('')
  const [access, setAccess] = useState({ monitors: '', user: 'apus', key: '' })
  return h(BackendWizard, {
    title: 'Add Ceph volume', kind: 'ceph', isReady: [pool, image, ...Object.values(access)].every(text => text.trim()),
    source: { image: { ...access, monitors: [access.monitors], pool: pool.trim(), image: image.trim() } },
    text: 'The volume is one RBD image. Every node must be up, have the package librbd1, and reach Ceph.',
    sizeHint: 'The size of a new image. Leave it empty for an existing image.',
    fields: together(
      h(CephFields, { access, set: setAccess, keyHint: 'The output of: ceph auth get-key client.USER' }),
      h(TextField, { label: 'Pool', value: pool, set: setPool }),
      h(TextField, { label: 'Image', value: image, set: setImage })),
  })
}

/** Creates or attaches a volume in a file on an NFS share. */
export function AddNFSVolume() {
  const isSingle = useCluster().nodes.size <= 1
  const [name, setName] = useState(useAddress().query.get('share') ?? '')
  const [file, setFile] = useState('')
  const { answer, problem } = useShares()
  const shares = answer?.filter(({ share }) => share.use === 'volumes') ?? []
  const chosen = shares.find(({ share }) => share.name === name) ?? shares.at(0)
  /** @type {[string, string][]} */
  const options = shares.map(({ share, source }) => [share.name, `${share.name} (${source})`])
  return h(BackendWizard, {
    title: 'Add NFS volume', kind: 'nfs', source: { share: chosen?.share.name, file: file.trim() || undefined }, isReady: Boolean(chosen),
    text: 'The volume is one file on an NFS share. The export must be sync, or a crash of the server loses data.'
      + (isSingle ? '' : ' Its VMs fail over automatically only from nodes that have a BMC or a watchdog.'),
    sizeHint: 'The size of a new file. Leave it empty for an existing volume.',
    fields: together(
      h(ChoiceField, {
        label: 'Share', value: chosen?.share.name ?? '', set: setName,
        options: chosen ? options : [['', answer || problem ? 'None' : 'Loading…']],
        hint: problem ?? (chosen ? shareHint(chosen) : answer && 'The cluster has no share for volumes. Mount one first.'),
      }),
      h('p.hint', h('a', { href: `${pageOf('add-share')}?use=volumes` }, 'Mount an NFS share…')),
      h(TextField, { label: 'File', hint: 'Optional. The default is the volume name, followed by .img.', value: file, set: setFile })),
  })
}

/** @param {ShareStatus} status */
function shareHint({ nodes }) {
  const unmounted = Object.keys(nodes).filter(node => nodes[node].state !== 'mounted').sort()
  if (unmounted.length) return `This share is not available on ${listed(unmounted)}. The Storage page shows why.`
  const freeBytes = Object.values(nodes).at(0)?.freeBytes
  return freeBytes === undefined ? undefined : `${bytes(freeBytes)} free.`
}

/**
 * @param {{ title: string, kind: string, source: object, isReady: boolean, text: string, sizeHint?: string, fields: ReactNode }} props
 *   sizeHint: absent if the size is fixed
 */
function BackendWizard({ title, kind, source, isReady, text, sizeHint, fields }) {
  const unused = unusedVolumesOf(useCluster())
  const { work, goTo } = useStep()
  const [name, setName] = useState('')
  const [size, setSize] = useState('')
  const [problem, setProblem] = useState('')
  const label = name.trim()
  const add = async () => {
    setProblem('')
    const body = { ...source, label, byteCount: sizeHint ? byteCountOf(size) : undefined }
    if (await order(`Adding volume ${label}`, 'POST', route('disks', kind), body, { refused: setProblem })) goTo(2, label)
  }
  const isUnused = unused.some(volume => volume.label === work)
  return h(Wizard, { title, cancel: pageOf('storage'), steps: [
    { title: 'Location and name', word: 'Add volume', next: add, isReady: isReady && label !== '', show: () => together(
      h('p', text),
      h('div.fields', fields,
        sizeHint && h(TextField, { label: 'Size', hint: sizeHint, unit: 'GiB', value: size, set: setSize }),
        h(TextField, { label: 'Volume name', value: name, set: setName })),
      h(Problem, { text: problem })) },
    { title: 'Done', buttons: () => h(Close, { to: pageOf('storage') }), show: () => together(
      h('p', `Volume ${work} was added.`),
      isUnused && h('p', 'It belongs to another cluster, and was not changed. ', h('a', { href: pageOf('restore') }, 'Restore configuration…'))) },
  ] })
}
