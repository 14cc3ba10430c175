import { snapshotActions } from '../actions/copies.js'
import { h } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { route, useAnswer } from '../state/calls.js'
import { machineRefusal, refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { finishedTasksKey } from '../state/tasks.js'
import { shownName } from '../words/names.js'
import { bytes } from '../words/numbers.js'
import { moment } from '../words/times.js'

/**
 * What the disks of a machine keep of earlier times.
 * @param {{ machine: VMStatus }} props
 */
export function Snapshots({ machine }) {
  const { name, disks } = machine.machine.definition
  const session = useStore(state => state.session)
  const changes = useStore(state => finishedTasksKey(state.cluster, name))
  const isThin = disks.length > 0 && disks.every(disk => disk.isThin)
  /** @type {Answer<MachineSnapshot[]>} */
  const { answer, problem } = useAnswer(isThin ? route('machines', name, 'snapshots') : undefined, changes)
  if (!isThin) return h('p.quiet', 'Snapshots require that all disks of the VM are thin-provisioned. ',
    refusal(session, 'operator') ? 'Ask an administrator to convert them.' : 'Use "Convert disks" to change them.')
  if (!answer) return h('p.quiet', linked(problem) ?? 'Loading…')
  const rows = [...answer].reverse()
  const record = (/** @type {MachineSnapshot} */ snapshot) =>
    ({ Name: shownName(snapshot), Description: snapshot.description, Created: snapshot.takenAt, 'Memory (bytes)': snapshot.memoryByteCount })
  return answer.length === 0 ? h('p.quiet', 'None') : table({ name: `snapshots of ${name}`, rows, record }, heads({ Name: '', Created: '', Memory: '', '': '' }),
    h('tbody', rows.map(snapshot => h('tr', { key: snapshot.name },
      h('th.wrap', { scope: 'row' }, h('bdi', shownName(snapshot)), snapshot.description && h('p.small.quiet.wrap', h('bdi', snapshot.description))),
      h('td', moment(snapshot.takenAt)),
      h('td', snapshot.memoryByteCount ? bytes(snapshot.memoryByteCount) : 'No'),
      h('td.number', machineRefusal(session, 'operator') ? null : snapshotActions(machine, snapshot).map(({ label, run }) =>
        h('button.button.is-slim', { key: label, onClick: run, 'aria-label': `${label} ${shownName(snapshot)}` }, label)))))))
}
