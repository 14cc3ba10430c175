import { h, together, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { volumesOf } from '../state/disks.js'
import { copyOf } from '../state/machine-wish.js'
import { displayNameOf, freeName, isOn, vmNameProblem } from '../state/machines.js'
import { order } from '../state/orders.js'
import { overcommitWarning, selectedVolume } from '../state/space.js'
import { useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { quoted } from '../words/shell.js'
import { VolumeField } from './volume-field.js'
import { Problem, ShellLine, Wizard } from './wizard.js'

/**
 * A copy of a machine, which may run meanwhile.
 * @param {{ name: string }} props
 */
export function CloneMachine({ name }) {
  const cluster = useCluster()
  const machine = cluster.machines.get(name)
  const [written, write] = useState(/** @type {string | undefined} */ (undefined))
  const [volume, setVolume] = useState('')
  const [refusal, setRefusal] = useState('')
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
  const copy = written ?? freeName(`${displayNameOf(machine)}-copy`, cluster)
  const problem = vmNameProblem(copy, cluster)
  const clone = () => {
    setRefusal('')
    return order(`Cloning ${name}`, 'POST', route('machines'),
      { definition: copyOf(machine.machine.definition, copy), copyOf: name, volume: volume || undefined, startsOnBestNode: true },
      { refused: setRefusal, accepted: () => go(pageOf('machines')), again: pageOf('machines', name, 'clone') })
  }
  return h(Wizard, { title: vmLabel(name), cancel: pageOf('machines', name), steps: [{
    title: 'Clone', word: 'Clone VM', next: clone, isReady: Boolean(copy) && !problem,
    show: () => together(
      h('p', 'The clone gets a full copy of the disks and new MAC addresses. It is not started.'),
      isOn(machine) && h('p', `${displayNameOf(machine)} is running, so the clone is crash-consistent: it boots as if after a power failure.`),
      h('p', 'Settings inside the guest, such as the host name and SSH keys, are the same in both VMs.'),
      h('div.fields',
        h(TextField, {
          label: 'Name of the clone', hint: problem, value: copy, set: write,
          attributes: { autoFocus: true, 'aria-invalid': problem !== undefined },
        }),
        h(VolumeField, { value: volume, set: setVolume })),
      h(WarningList, { warnings: overcommitWarning(selectedVolume(volumesOf(cluster), volume), machine.machine.definition.disks) }),
      h(ShellLine, { command: `apus vm clone ${name} ${quoted(copy || 'NAME')}${volume && ` --volume ${volume}`}` }),
      h(Problem, { text: refusal })),
  }] })
}
