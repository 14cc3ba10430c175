import { deletedMachineActions } from '../actions/deleted-machines.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { useDeletedMachines } from '../state/machines-kept.js'
import { useCluster, useStore } from '../state/store.js'
import { shownName } from '../words/names.js'
import { bytes } from '../words/numbers.js'
import { moment } from '../words/times.js'

/** Machines that can be had back. */
export function DeletedMachines() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  const [id, setID] = useState('')
  const { answer: machines, problem } = useDeletedMachines(changes)
  const chosen = machines?.find(machine => machine.definition.id === id)
  const reload = () => setChanges(changes => changes + 1)
  return h(Page, {
    title: 'Deleted VMs', subject: chosen ? shownName(chosen.definition) : 'Deleted VMs', shell: 'apus vm list --deleted',
    note: chosen || !machines?.length ? undefined : 'Select a VM to undelete it.',
    actions: chosen ? deletedMachineActions(chosen, cluster, session, reload) : [],
  },
    h(Heading, { title: 'Deleted VMs', note: 'The disks of deleted VMs, and disks that a restore replaced, are kept for the retention period. Afterward, they are purged when their space is needed.' }),
    !machines && h('p.quiet', linked(problem) ?? 'Loading…'),
    machines?.length === 0 && h('p', 'There are no deleted VMs.'),
    Boolean(machines?.length) && table({
      name: 'deleted VMs', className: 'choose', rows: machines ?? [],
      record: ({ definition, deletedAt, deletedBy, keptUntil, byteCount, isReplacedByRestore }) => ({
        VM: shownName(definition), UUID: definition.id, Deleted: deletedAt, 'Deleted by': deletedBy, 'Kept until': keptUntil, 'Disks (bytes)': byteCount,
        'Replaced by a restore': Boolean(isReplacedByRestore),
      }),
    },
      heads({ '': '', VM: '', Deleted: '', 'Deleted by': 'less', 'Kept until': '', Disks: 'number' }),
      h('tbody', machines?.map(({ definition, definition: { id }, deletedAt, deletedBy, byteCount, isReplacedByRestore, keptUntil, isExpired }) => h('tr', { key: id },
        h('td', h('input', {
          type: 'radio', name: 'machine', 'aria-label': shownName(definition), checked: id === chosen?.definition.id, onChange: () => setID(id),
        })),
        h('th', { scope: 'row' }, h('b', h('bdi', shownName(definition))), isReplacedByRestore && h('p.small.quiet', 'Previous disks, replaced by a restore')),
        h('td', moment(deletedAt)),
        h('td.less', deletedBy ?? '-'),
        h('td', isExpired ? 'Space is needed' : keptUntil ? moment(keptUntil) : '-'),
        h('td.number', bytes(byteCount)))))))
}
