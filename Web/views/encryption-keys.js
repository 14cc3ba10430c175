import { createKey, importKey, removeKey } from '../actions/encryption.js'
import { h, useState } from '../parts/element.js'
import { useNow } from '../parts/now.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { route, useAnswer } from '../state/calls.js'
import { useStore } from '../state/store.js'
import { counted, listed } from '../words/numbers.js'
import { moment } from '../words/times.js'

/**
 * The keys for encryption at rest, as a section of the Storage page.
 * @param {{ mayChange: boolean }} props
 */
export function ClusterKeys({ mayChange }) {
  const cluster = useStore(state => state.session?.cluster) ?? 'cluster'
  const [changes, setChanges] = useState(0)
  const now = useNow(5000)
  const { answer: status, problem } = /** @type {Answer<EncryptionStatus>} */ (useAnswer(route('encryption'), changes + now))
  const changed = () => setChanges(changes => changes + 1)
  const keys = [...status?.keys ?? []].reverse()
  return h('section',
    h('h2.subhead', 'Encryption keys'),
    problem ? h('p.quiet', problem) : !status && h('p.quiet', 'Loading…'),
    status && keys.length === 0 && h('p.quiet', 'None. Create a key to encrypt the disks of VMs.'),
    keys.length > 0 && table({
      name: 'encryption keys', rows: keys, record: ({ id, isCurrent, addedAt, vms }) => ({ 'Key ID': id, Current: isCurrent, Added: new Date(addedAt), VMs: vms }),
    },
      h('thead', h('tr', h('th', 'Key ID'), h('th', 'State'), h('th.less', 'Added'), h('th', 'Used by'), h('td'))),
      h('tbody', keys.map(({ id, isCurrent, addedAt, vms }) => h('tr', { key: id },
        h('th', { scope: 'row' }, id),
        h('td', isCurrent ? 'Current' : 'Previous'),
        h('td.less', moment(addedAt, now)),
        h('td', vms.length > 0 && vms.length <= 5 ? listed(vms.map(vmLabel)) : counted(vms.length, 'VM')),
        h('td.number', mayChange && vms.length === 0
          && h('button.button.is-slim', { onClick: () => removeKey(id, changed), 'aria-label': `Remove key ${id}` }, 'Remove key…')))))),
    mayChange && h('p.row.after',
      h('button.button.is-slim', { onClick: () => createKey(cluster, changed) }, 'Create key…'),
      h('button.button.is-slim', { onClick: () => importKey(changed) }, 'Import key…')))
}
