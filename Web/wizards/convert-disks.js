import { h, together, useState } from '../parts/element.js'
import { CheckField, Option } from '../parts/fields.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { isOn } from '../state/machines.js'
import { order } from '../state/orders.js'
import { toggled } from '../state/sets.js'
import { useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { bytes } from '../words/numbers.js'
import { Problem, Wizard } from './wizard.js'

/**
 * Converts the disks of a stopped VM between thick and thin provisioning.
 * @param {{ name: string }} props
 */
export function ConvertDisks({ name }) {
  const cluster = useCluster()
  const machine = cluster.machines.get(name)
  const [skipped, skip] = useState(/** @type {Set<string>} */ (new Set()))
  const [choice, choose] = useState(/** @type {boolean | undefined} */ (undefined))
  const [problem, setProblem] = useState('')
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
  const all = machine.machine.definition.disks
  const isThin = choice ?? all.some(disk => !disk.isThin)
  const format = isThin ? 'thin' : 'thick'
  const candidates = all.filter(disk => Boolean(disk.isThin) !== isThin)
  const disks = candidates.map(disk => disk.name).filter(disk => !skipped.has(disk))
  const obstacle = isOn(machine) ? 'Shut down the VM to convert its disks.'
    : machine.savedAt && 'The VM has a saved state. Start the VM and shut it down, or discard the saved state.'
  const convert = () => {
    setProblem('')
    return order(`Converting disks of ${name}`, 'POST', route('machines', name, 'convert-disks'), { isThin, disks },
      { refused: setProblem, accepted: () => go(pageOf('machines', name)), again: pageOf('machines', name, 'convert-disks') })
  }
  return h(Wizard, { title: vmLabel(name), cancel: pageOf('machines', name), steps: [{
    title: 'Convert disks', word: `Convert to ${format}`, next: convert, isReady: !obstacle && disks.length > 0,
    show: () => together(
      h('p', 'The conversion copies each disk, so the volume needs free space for the copy.'),
      h(Option, { name: 'format', isChosen: isThin, choose: () => choose(true), note: 'Uses space as data is written, and supports snapshots.' }, 'Thin'),
      h(Option, { name: 'format', isChosen: !isThin, choose: () => choose(false), note: 'Reserves its full size on the volume.' }, 'Thick'),
      h('h3', 'Disks'),
      candidates.length === 0 && h('p.quiet', `All disks are already ${format}.`),
      candidates.map(disk => h(CheckField, {
        key: disk.name, label: `${disk.name}, ${bytes(disk.byteCount)}`, isOn: !skipped.has(disk.name), set: () => skip(toggled(skipped, disk.name)),
      })),
      h(Problem, { text: obstacle || problem })),
  }] })
}
