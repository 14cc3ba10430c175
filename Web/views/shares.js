import { removeShare } from '../actions/shares.js'
import { h, together, useState } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { exportButton } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { bad, good, moving, unknown } from '../words/conditions.js'
import { byName, bytes, listed } from '../words/numbers.js'

/** @param {unknown} [again] a new value repeats the request @returns {Answer<ShareStatus[]>} */
export const useShares = again => useAnswer(route('cluster', 'shares'), again)

/** @param {string} share */
export const addVolumePage = share => `${pageOf('add-nfs-volume')}?share=${encodeURIComponent(share)}`

/**
 * The section of the Storage page.
 * @param {{ mayChange: boolean }} props
 */
export function Shares({ mayChange }) {
  const [changes, setChanges] = useState(0)
  const { answer: shares, problem } = useShares(changes + useNow(5000))
  return h('section',
    h('h2.subhead', 'File shares', mayChange && h('a', { href: pageOf('add-share') }, 'Mount a share…')),
    problem ? h('p.quiet', problem) : !shares && h('p.quiet', 'Loading…'),
    shares?.length === 0 && h('p.quiet', 'None. An NFS or SMB share can store backups or the witness. An NFS share can also store volumes.'),
    shares?.map(({ share: { name, use }, source, directory, usedBy, nodes }) => h('div.share', { key: name },
      h('p', h('b', name), ' ', h('bdi', source), `, for ${use === 'witness' ? 'a witness' : use}`),
      h('p.quiet', usedBy.length ? `Stores ${listed(usedBy)}.` : `Not in use. Directory: ${directory}`),
      h(Mounts, { nodes }),
      mayChange && h('p.row',
        use === 'volumes' && h('a.button.is-slim', { href: addVolumePage(name), 'aria-label': `Add volume on ${name}` }, 'Add volume…'),
        h('a.button.is-slim', { href: pageOf('shares', name, 'edit'), 'aria-label': `Edit share ${name}` }, 'Edit…'),
        h('button.button.is-slim', {
          onClick: () => removeShare(name, () => setChanges(changes => changes + 1)), 'aria-label': `Remove share ${name}`,
        }, 'Remove…')))),
    Boolean(shares?.length) && h('div.table-end', exportButton({ name: 'file shares', rows: shares ?? [], record: shareRecord })))
}

/** @param {ShareStatus} status */
const shareRecord = ({ share: { name, use }, source, directory, usedBy, nodes }) => ({
  Share: name, Source: source, Use: use, Directory: directory, 'Used by': usedBy,
  ...Object.fromEntries(Object.keys(nodes).sort(byName).map(node => [`State on ${node}`, nodes[node].state])),
})

const conditions = { mounted: good('Mounted'), mounting: moving('Mounting'), failed: bad('Failed'), unknown: unknown('Unknown') }

/**
 * The state of a share on each node.
 * @param {{ nodes: Record<string, ShareMount> }} props
 */
export const Mounts = ({ nodes }) => h('dl.facts', Object.keys(nodes).sort(byName).flatMap(node => {
  const { state, problem, freeBytes } = nodes[node]
  return [
    h('dt', { key: node }, node),
    h('dd', { key: `${node} state` }, h(ConditionText, { is: conditions[state] }),
      freeBytes !== undefined && `, ${bytes(freeBytes)} free`, problem && together('. ', linked(problem))),
  ]
}))
