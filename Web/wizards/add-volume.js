import { h, together, useState } from '../parts/element.js'
import { Option, TextField } from '../parts/fields.js'
import { ask } from '../parts/question.js'
import { pageOf, useAddress } from '../state/address.js'
import { route } from '../state/calls.js'
import { carries, isAvailable, isEmpty, volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { bytes } from '../words/numbers.js'
import { Close, ShellLine, Wizard, useStep } from './wizard.js'

/** Makes a shared disk a Cluster Shared Volume. */
export function AddVolume() {
  const cluster = useCluster()
  const { query } = useAddress()
  const { work, goTo } = useStep()
  const [id, setID] = useState(query.get('disk') ?? '')
  const [label, setLabel] = useState(freeLabel(cluster))
  const free = [...cluster.disks.values()].filter(isAvailable)
  const disk = free.find(disk => disk.id === id) ?? free.find(isEmpty)
  const make = async () => {
    if (!disk || !isEmpty(disk) && !await mayDestroy(disk)) return
    const volume = await order(`Creating the volume ${label} on LUN ${disk.lun}`, 'POST', route('disks', 'initialize'),
      { disk: disk.id, label, force: !isEmpty(disk) })
    if (volume) goTo(2, label)
  }
  return h(Wizard, {
    title: 'Create volume', cancel: pageOf('storage'), steps: [
      { title: 'Disk and name', isReady: Boolean(disk && label.trim()), word: 'Create volume', next: make, show: () => together(
        h('p', 'Volumes store VM disks. All nodes can access a volume, so a VM can run on any node.'),
        h('p', h('a.button.is-slim', { href: pageOf('connect-san') }, 'Connect to iSCSI SAN…')),
        h('p.row', 'Without a SAN:',
          h('a.button.is-slim', { href: pageOf('add-ceph-volume') }, 'Add Ceph volume…'),
          h('a.button.is-slim', { href: pageOf('add-nfs-volume') }, 'Add NFS volume…'),
          cluster.nodes.size === 1 && h('a.button.is-slim', { href: pageOf('add-local-volume') }, 'Add local volume…')),
        !free.length && h('p.quiet', 'No shared disk is available. Map another LUN to the nodes on the storage array. It appears here automatically.'),
        free.map(option => h(Option, {
          key: option.id, name: 'disk', isChosen: option === disk, choose: () => setID(option.id), note: `${carries(option)}. ${option.id}`,
        }, `LUN ${option.lun}, ${bytes(option.byteCount)}`)),
        disk && together(
          h('h3', 'Name'),
          h('div.fields', h(TextField, { label: 'Volume name', value: label, set: setLabel })),
          h(ShellLine, { command: `apus disk init ${disk.id} --label ${label}${isEmpty(disk) ? '' : ' --force'}` }))) },
      { title: 'Done', buttons: () => h(Close, { to: pageOf('storage') }), show: () => together(
        h('p', `Volume ${work} was created. You can now store VM disks on it.`),
        h('p', h('a', { href: pageOf('create-machine') }, 'Create VM…'))) },
    ],
  })
}

/** @param {Cluster} cluster */
function freeLabel(cluster) {
  const labels = volumesOf(cluster).map(({ label }) => label)
  let number = labels.length + 1
  while (labels.includes(`csv${number}`)) number++
  return `csv${number}`
}

/** @param {SharedDiskStatus} disk */
const mayDestroy = async disk => await ask({
  title: `Erase all data on LUN ${disk.lun}?`, yes: 'Erase', isDangerous: true,
  text: `${carries(disk)}. You cannot undo this.`,
  field: { label: `Type "LUN ${disk.lun}" to confirm.`, mustBe: `LUN ${disk.lun}` },
}) !== undefined
