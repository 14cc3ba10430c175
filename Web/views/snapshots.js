import { snapshotActions } from '../actions/copies.js'
import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { route, useAnswer } from '../state/calls.js'
import { isOn } from '../state/machines.js'
import { machineRefusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { moment } from '../words/times.js'

/**
 * What the disks of a machine keep of earlier times.
 * @param {{ machine: VMStatus }} props
 */
export function Snapshots({ machine }) {
  const { name, disks } = machine.machine.definition
  const session = useStore(state => state.session)
  // One of them may be about snapshots.
  const orders = useStore(state => state.orders.length)
  const isThin = disks.length > 0 && disks.every(disk => disk.isThin)
  /** @type {Answer<MachineSnapshot[]>} */
  const { answer, problem } = useAnswer(isThin ? route('machines', name, 'snapshots') : undefined, orders)
  if (!isThin) return h('p.quiet', 'Snapshots require that all disks of the VM are thin-provisioned.')
  if (!answer) return h('p.quiet', problem ?? 'Loading…')
  return answer.length === 0 ? h('p.quiet', 'None') : h('table', heads({ Name: '', Created: '', '': '' }),
    h('tbody', [...answer].reverse().map(snapshot => h('tr', { key: snapshot.name },
      h('th', { scope: 'row' }, snapshot.name),
      h('td', moment(snapshot.takenAt)),
      h('td.number', machineRefusal(session, 'operator') ? null : snapshotActions(name, snapshot.name, isOn(machine)).map(({ label, run, reason }) =>
        h('button.button.is-slim', { key: label, onClick: run, disabled: Boolean(reason), title: reason, 'aria-label': `${label} ${snapshot.name}` },
          label)))))))
}
