import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField } from '../parts/fields.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { toggled } from '../state/sets.js'
import { useCluster } from '../state/store.js'
import { bytes } from '../words/numbers.js'
import { quoted } from '../words/shell.js'
import { Missing } from '../views/missing.js'
import { Problem, ShellLine, Wizard } from './wizard.js'

/**
 * To another volume, while the machine runs.
 * @param {{ name: string }} props
 */
export function MoveDisks({ name }) {
  const cluster = useCluster()
  const machine = cluster.machines.get(name)
  const [left, leave] = useState(/** @type {Set<string>} */ (new Set()))
  const [wanted, want] = useState('')
  const [problem, setProblem] = useState('')
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
  const { definition: { disks }, extents } = machine.machine
  const volumes = volumesOf(cluster)
  const others = volumes.filter(({ id }) => disks.some(disk => extents[disk.name]?.disk !== id))
  const volume = wanted || others[0]?.label
  const moving = disks.filter(disk => !left.has(disk.name)).map(disk => disk.name)
  const move = () => {
    setProblem('')
    return order(`Moving disks of ${name} to ${volume}`, 'POST', route('machines', name, 'move-disks'), { volume, disks: moving },
      { refused: setProblem, accepted: () => go(pageOf('machines', name)), again: pageOf('machines', name, 'move-disks') })
  }
  return h(Wizard, { title: vmLabel(name), cancel: pageOf('machines', name), steps: [{
    title: 'Move disks', word: 'Move disks', next: move, isReady: Boolean(volume) && moving.length > 0,
    show: () => others.length === 0 ? h('p', 'No other volume is available.') : together(
      h('p', 'The disks are moved with all their data. The VM can keep running without interruption.'),
      h('div.fields', h(ChoiceField, {
        label: 'Target volume', value: volume, set: want,
        options: others.map(({ label, largestFree }) => /** @type {[string, string]} */ ([label, `${label} (${bytes(largestFree)} contiguous free space)`])),
      })),
      h('h3', 'Disks'),
      disks.map(disk => h(CheckField, {
        key: disk.name, label: `${disk.name}, ${bytes(disk.byteCount)}`, isOn: !left.has(disk.name), set: () => leave(toggled(left, disk.name)),
      })),
      h(ShellLine, { command: `apus vm move-disks ${name} ${quoted(volume)}${left.size ? moving.map(disk => ` --disk ${disk}`).join('') : ''}` }),
      h(Problem, { text: problem })),
  }] })
}
