import { h, together } from '../parts/element.js'
import { useNow } from '../parts/now.js'
import { ConditionText, Sign } from '../parts/sign.js'
import { Tags } from '../parts/tags.js'
import { pageOf } from '../state/address.js'
import { diskBytes, displayNameOf, guestAddresses, machineLoads, memoryOf, movesUnderWay, nameOf, ordersUnderWay } from '../state/machines.js'
import { protectionOf } from '../state/protection.js'
import { tagsOf } from '../state/tags.js'
import { machineCondition } from '../words/conditions.js'
import { bytes, mebibytes, percent } from '../words/numbers.js'
import { protectionSummary } from '../words/protection.js'
import { roleText } from '../words/replication.js'
import { moment, uptime } from '../words/times.js'
import { ProtectionCell } from './protection.js'

/**
 * @typedef {import('../parts/grid.js').Column<VMStatus> & { rank?: number, isEmpty?: boolean }} VMColumn
 *   rank: an optional column is shown if it fits, the lowest rank first; isEmpty: no VM has a value
 */

const pendingNote = 'Pending changes'

/** @param {VMStatus} machine @param {Cluster} cluster */
const noteOf = (machine, cluster) => movesUnderWay(cluster).get(nameOf(machine))?.step ?? machine.note
  ?? (machine.planned && pendingNote) ?? (machine.replication && roleText(machine.replication))

/** @param {{ since: string }} props */
const Uptime = ({ since }) => uptime(useNow(60_000) - Date.parse(since))

/**
 * All columns of the VM list.
 * @param {Cluster} cluster
 * @returns {VMColumn[]}
 */
export function machineColumns(cluster) {
  const all = [...cluster.machines.values()]
  const loads = machineLoads(cluster)
  const conditionOf = (/** @type {VMStatus} */ machine) => machineCondition(machine, ordersUnderWay(cluster).get(nameOf(machine)))
  const lastBackup = (/** @type {VMStatus} */ machine) => protectionOf(machine, cluster).backup.newestAt ?? ''
  const longestName = all.reduce((length, machine) => Math.max(length, displayNameOf(machine).length), 0)
  return [
    {
      title: 'Name', width: `${Math.min(Math.max(longestName * .55 + 2, 7), 12)}rem`, order: displayNameOf, cell: machine => h('span.vm-name',
        h('a', { href: pageOf('machines', nameOf(machine)), tabIndex: -1, title: displayNameOf(machine) }, h('bdi', displayNameOf(machine))),
        machine.planned && h('span', { title: `${pendingNote}: they apply at the next start.` }, h(Sign, { name: 'pending', tone: 'moving', word: pendingNote }))),
    },
    {
      title: 'State', width: all.some(machine => machine.ageSeconds !== undefined) ? '12rem' : '7.5rem', order: machine => conditionOf(machine).word,
      cell: machine => h(ConditionText, { is: conditionOf(machine) }),
    },
    {
      title: 'Owner', width: '4.5rem', order: machine => machine.owner ?? '', cell: machine => {
        const to = movesUnderWay(cluster).get(nameOf(machine))?.node
        return together(machine.owner, to && h('span.moving', ` → ${to}`))
      },
    },
    {
      title: 'Protection', width: '8.25rem', className: 'less', order: machine => protectionSummary(protectionOf(machine, cluster)).word,
      cell: machine => h(ProtectionCell, { protection: protectionOf(machine, cluster) }),
    },
    { title: 'Memory', width: '4.25rem', className: 'number', order: machine => memoryOf([machine]), cell: machine => mebibytes(memoryOf([machine])) },
    {
      title: 'vCPUs', rank: 7, width: '3.5rem', className: 'number less', order: machine => machine.machine.definition.vcpus,
      cell: machine => machine.machine.definition.vcpus,
    },
    {
      title: 'CPU', rank: 4, width: '3.25rem', className: 'number less', order: machine => loads.get(nameOf(machine))?.cpu ?? -1, cell: machine => {
        const part = loads.get(nameOf(machine))?.cpu
        return part !== undefined && percent(part)
      },
    },
    {
      title: 'Disk size', rank: 0, width: '4.75rem', className: 'number less', order: diskBytes,
      cell: machine => diskBytes(machine) > 0 && bytes(diskBytes(machine)),
    },
    {
      title: 'Allocated', rank: 6, width: '4.75rem', className: 'number less', order: machine => machine.space?.allocatedByteCount ?? 0,
      cell: machine => machine.space && diskBytes(machine) > 0 && bytes(machine.space.allocatedByteCount),
    },
    {
      title: 'Uptime', rank: 1, width: '4.25rem', className: 'number less', order: ({ startedAt }) => startedAt ? -Date.parse(startedAt) : -Number.MAX_SAFE_INTEGER,
      cell: ({ startedAt }) => startedAt && h(Uptime, { since: startedAt }),
    },
    {
      title: 'IP address', rank: 2, isEmpty: !all.some(machine => guestAddresses(machine).length), width: '7rem', className: 'less',
      order: machine => guestAddresses(machine)[0] ?? '', cell: machine => h('span', { title: guestAddresses(machine).join(', ') }, guestAddresses(machine)[0]),
    },
    {
      title: 'Tags', rank: 5, isEmpty: !all.some(machine => tagsOf(machine).length), width: '6rem', className: 'less',
      order: machine => tagsOf(machine).join(), cell: machine => h(Tags, { tags: tagsOf(machine) }),
    },
    {
      title: 'Last backup', rank: 3, isEmpty: !all.some(lastBackup), width: '5.5rem', className: 'less', order: lastBackup,
      cell: machine => lastBackup(machine) && moment(lastBackup(machine)),
    },
    { title: 'Note', className: 'less quiet', cell: machine => h('bdi', { title: noteOf(machine, cluster) }, noteOf(machine, cluster)) },
  ]
}

/**
 * A VM as a row of a CSV file.
 * @param {VMStatus} machine
 * @param {Cluster} cluster
 */
export function machineRecord(machine, cluster) {
  const { name, vcpus, memoryMiB, description } = machine.machine.definition
  const protection = protectionOf(machine, cluster)
  const cpu = machineLoads(cluster).get(name)?.cpu
  return {
    Name: displayNameOf(machine), Identifier: name, State: machineCondition(machine).word, Owner: machine.owner,
    Protection: protectionSummary(protection).word, 'Memory (MiB)': memoryMiB, 'Assigned memory (MiB)': machine.dynamicMemory?.assignedMiB, vCPUs: vcpus,
    'CPU (%)': cpu === undefined ? undefined : Math.round(cpu * 100), 'Disk size (bytes)': diskBytes(machine),
    'Provisioned (bytes)': machine.space?.provisionedByteCount, 'Allocated (bytes)': machine.space?.allocatedByteCount, Started: machine.startedAt,
    'IP addresses': guestAddresses(machine).join(' '), Tags: tagsOf(machine).join(' '), 'Last backup': protection.backup.newestAt,
    'Pending changes': Boolean(machine.planned), Description: description, Note: noteOf(machine, cluster),
  }
}
