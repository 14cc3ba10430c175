import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField, optionsOf } from '../parts/fields.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { unreadableName, volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { bytes } from '../words/numbers.js'
import { CephFields, byteCountOf } from './add-backend-volume.js'
import { Problem, Wizard } from './wizard.js'

/** @typedef {import('../state/disks.js').Volume} Volume */

/**
 * Grows or drains a volume, or edits its Ceph settings.
 * @param {{ name: string, action: 'grow' | 'drain' | 'ceph' }} props
 */
export function ChangeVolume({ name, action }) {
  const cluster = useCluster()
  const volume = volumesOf(cluster).find(volume => volume.label === name)
  const unreadable = [...cluster.disks.values()].find(disk => unreadableName(disk) === name)
  if (unreadable && action === 'ceph') return h(CephSettings, { label: name, disk: unreadable })
  if (!volume) return h(Missing, { what: 'volume', name, isLoading: !isLoaded(cluster, 'disks') })
  return h({ grow: Grow, drain: Drain, ceph: CephSettings }[action], volume)
}

/** @param {Volume} volume */
function Grow({ label, disk }) {
  const [size, setSize] = useState('')
  const canResize = disk.backend !== undefined && !disk.backend.location.startsWith('/dev/')
  return h(VolumeForm, {
    label, title: 'Grow volume', word: 'Grow', task: 'Growing', path: route('disks', 'grow'), body: { byteCount: byteCountOf(size) },
    isReady: size !== '' || disk.grownByteCount !== undefined,
  },
    h('p', `The volume has ${bytes(disk.byteCount)}. VMs keep running while it grows. A volume cannot shrink.`),
    disk.grownByteCount ? h('p', `Its disk has grown to ${bytes(disk.grownByteCount)}.`)
      : !canResize && h('p', 'Enlarge the LUN or block device first. The new size then appears here.'),
    canResize && h('div.fields', h(TextField, { label: 'New size', unit: 'GiB', value: size, set: setSize })))
}

/** @param {Volume} volume */
function Drain({ id, label }) {
  const others = volumesOf(useCluster()).filter(other => other.id !== id && other.disk.volumeState === 'active').map(other => other.label)
  const [destination, setDestination] = useState('')
  return h(VolumeForm, {
    label, title: 'Drain volume', word: 'Drain', task: 'Draining', path: route('disks', 'drain'), body: { destination: destination || undefined },
    isReady: others.length > 0,
  },
    h('p', 'A drain moves all VMs, images and deleted VMs to other volumes. VMs keep running. The volume accepts no new VMs until you resume it.'),
    others.length === 0 ? h('p.quiet', 'The cluster has no other active volume. Add one first.') : h('div.fields', h(ChoiceField, {
      label: 'Destination', value: destination, set: setDestination, options: [['', 'Most free space'], ...optionsOf(others)],
    })))
}

/** @param {Pick<Volume, 'label' | 'disk'>} volume */
function CephSettings({ label, disk: { backend } }) {
  const [initial] = useState({ monitors: backend?.monitors?.join(' ') ?? '', user: backend?.user ?? '', key: '' })
  const [access, setAccess] = useState(initial)
  const body = {
    monitors: access.monitors === initial.monitors ? undefined : [access.monitors],
    user: access.user === initial.user ? undefined : access.user, key: access.key || undefined,
  }
  return h(VolumeForm, {
    label, title: 'Ceph settings', word: 'Save', task: 'Changing', path: route('disks', 'ceph', 'update'), body,
    isReady: Object.values(body).some(Boolean),
  },
    h('p', 'The nodes test the new settings before they are saved.'),
    h('div.fields', h(CephFields, { access, set: setAccess, keyHint: 'Leave it empty to keep the stored key.' })))
}

/** @param {{ label: string, title: string, word: string, task: string, path: string, body: object, isReady: boolean, children?: ReactNode }} props */
function VolumeForm({ label, title, word, task, path, body, isReady, children }) {
  const [problem, setProblem] = useState('')
  const back = pageOf('storage', label)
  const next = () => {
    setProblem('')
    return order(`${task} volume ${label}`, 'POST', path, { volume: label, ...body }, { refused: setProblem, accepted: () => go(back) })
  }
  return h(Wizard, { title: label, cancel: back, steps: [{ title, word, next, isReady, show: () => together(children, h(Problem, { text: problem })) }] })
}
