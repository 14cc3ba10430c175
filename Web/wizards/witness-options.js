import { h, together, useState } from '../parts/element.js'
import { Option, TextField } from '../parts/fields.js'
import { isEmpty } from '../state/disks.js'
import { useStore } from '../state/store.js'
import { bytes } from '../words/numbers.js'
import { ShareField } from './share-field.js'

/**
 * @param {{ witness: string, setWitness: (witness: string) => void, disks: SharedDiskStatus[], isExplicit?: boolean }} props
 *   witness: as in a shell: auto, none, disk:ID or share:PATH; isExplicit: omits the automatic choice
 */
export function WitnessOptions({ witness, setWitness, disks, isExplicit }) {
  const [path, setPath] = useState(witness.startsWith('share:') ? witness.slice('share:'.length) : '')
  const isMember = useStore(state => Boolean(state.session?.cluster))
  const choices = [
    {
      choice: 'auto', title: 'Automatic (recommended)',
      note: 'With an even number of nodes, uses the first shared disk. With an odd number, uses an empty disk of at most 1 GiB if one exists.',
    },
    ...disks.filter(disk => isEmpty(disk) && !disk.backend).map(({ id, lun, byteCount }) =>
      ({ choice: `disk:${id}`, title: `Disk LUN ${lun}`, note: `${bytes(byteCount)}, empty. ${id}` })),
    {
      choice: `share:${path}`, title: 'File share',
      note: 'A directory on an NFS or SMB share. The file server must not be a cluster node.',
    },
    { choice: 'none', title: 'None', note: 'With two nodes, VMs may not fail over. A larger cluster tolerates fewer failures.' },
  ]
  const write = (/** @type {string} */ path) => {
    setPath(path)
    setWitness(`share:${path}`)
  }
  return together(
    choices.slice(isExplicit ? 1 : 0).map(({ choice, title, note }) =>
      h(Option, { key: title, name: 'witness', isChosen: witness === choice, choose: () => setWitness(choice), note }, title)),
    witness.startsWith('share:') && h('div.fields.after',
      isMember && h(ShareField, { use: 'witness', value: path, onChange: write }),
      h(TextField, { label: 'Directory path', value: path, set: write, attributes: { placeholder: '/mnt/witness' } })))
}

/**
 * A choice, for a confirmation.
 * @param {string} witness
 * @param {SharedDiskStatus[]} disks
 */
export function witnessName(witness, disks) {
  const disk = disks.find(disk => witness === `disk:${disk.id}`)
  return disk ? `LUN ${disk.lun}, ${bytes(disk.byteCount)}` : { auto: 'Automatic', none: 'None' }[witness] ?? witness.replace(/^share:/, 'File share ')
}

/** @param {string} witness */
export const isWitnessComplete = witness => !witness.startsWith('share:') || witness.startsWith('share:/')
