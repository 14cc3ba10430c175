import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { ConditionText } from '../parts/sign.js'
import { Tags } from '../parts/tags.js'
import { pageOf } from '../state/address.js'
import { diskBytes, guestAddresses, machineLoads, memoryOf, movesUnderWay, nameOf, ordersUnderWay } from '../state/machines.js'
import { protectionOf } from '../state/protection.js'
import { tagsOf } from '../state/tags.js'
import { machineCondition } from '../words/conditions.js'
import { bytes, mebibytes, percent } from '../words/numbers.js'
import { protectionSummary } from '../words/protection.js'
import { roleText } from '../words/replication.js'
import { moment } from '../words/times.js'
import { ProtectionCell } from './protection.js'

/**
 * What the table tells about each machine.
 * @param {Cluster} cluster
 * @param {boolean} hasTags whether any machine has some
 * @returns {import('../parts/grid.js').Column<VMStatus>[]}
 */
export function machineColumns(cluster, hasTags) {
  const loads = machineLoads(cluster)
  const moves = movesUnderWay(cluster)
  const orders = ordersUnderWay(cluster)
  /** @param {VMStatus} machine */
  const conditionOf = machine => machineCondition(machine, orders.get(nameOf(machine)))
  const hasAddresses = [...cluster.machines.values()].some(machine => guestAddresses(machine).length)
  const lastBackup = (/** @type {VMStatus} */ machine) => protectionOf(machine, cluster).backup.newestAt ?? ''
  const hasBackups = [...cluster.machines.values()].some(lastBackup)
  // On a laptop screen, the optional columns replace Disks and vCPUs, and several of them make the other columns narrow.
  const isCompact = innerWidth < 1700
  const optionalCount = [hasAddresses, hasTags, hasBackups].filter(Boolean).length
  const omitted = isCompact ? ['Disks', 'vCPUs'].slice(0, 1 + optionalCount) : []
  /** @param {number} usual @param {number} narrow */
  const width = (usual, narrow) => `${isCompact && optionalCount > 1 ? narrow : usual}rem`
  /** @type {import('../parts/grid.js').Column<VMStatus>[]} */
  const columns = [
    {
      title: 'Name', width: width(isCompact ? 9 : 10, 7.5), order: nameOf,
      cell: machine => h('a', { href: pageOf('machines', nameOf(machine)), tabIndex: -1 }, nameOf(machine)),
    },
    {
      title: 'State', width: width(8, 6.5), order: machine => conditionOf(machine).word,
      cell: machine => h(ConditionText, { is: conditionOf(machine) }),
    },
    {
      title: 'Owner', width: width(5.5, 4.5), order: machine => machine.owner ?? '', cell: machine => {
        const to = moves.get(nameOf(machine))?.node
        return together(machine.owner, to && h('span.moving', ` → ${to}`))
      },
    },
    {
      title: 'Protection', width: width(9, 8.25), className: 'less', order: machine => protectionSummary(protectionOf(machine, cluster)).word,
      cell: machine => h(ProtectionCell, { protection: protectionOf(machine, cluster) }),
    },
    {
      title: 'Memory', width: width(5, 4.25), className: 'number', order: machine => memoryOf([machine]),
      cell: machine => mebibytes(memoryOf([machine])),
    },
    {
      title: 'vCPUs', width: '3.75rem', className: 'number less', order: machine => machine.machine.definition.vcpus,
      cell: machine => machine.machine.definition.vcpus,
    },
    {
      title: 'CPU', width: width(isCompact ? 3.75 : 7, 3.125), className: isCompact ? 'number less' : 'less',
      order: machine => loads.get(nameOf(machine))?.cpu ?? -1, cell: machine => {
        const part = loads.get(nameOf(machine))?.cpu
        return part !== undefined && together(!isCompact && h(Bar, { part }), percent(part))
      },
    },
    {
      title: 'Disks', width: '5rem', className: 'number less', order: diskBytes,
      cell: machine => diskBytes(machine) > 0 && bytes(diskBytes(machine)),
    },
    ...hasAddresses ? [{
      title: 'IP address', width: width(7.5, 7), className: 'less', order: (/** @type {VMStatus} */ machine) => guestAddresses(machine)[0] ?? '',
      cell: (/** @type {VMStatus} */ machine) => h('span', { title: guestAddresses(machine).join(', ') }, guestAddresses(machine)[0]),
    }] : [],
    ...hasTags ? [{
      title: 'Tags', width: width(isCompact ? 6 : 8, 5), className: 'less', order: (/** @type {VMStatus} */ machine) => tagsOf(machine).join(),
      cell: (/** @type {VMStatus} */ machine) => h(Tags, { tags: tagsOf(machine) }),
    }] : [],
    ...hasBackups ? [{
      title: 'Last backup', width: width(7, 5.5), className: 'less', order: lastBackup,
      cell: (/** @type {VMStatus} */ machine) => lastBackup(machine) && moment(lastBackup(machine)),
    }] : [],
    {
      title: 'Note', className: 'less quiet', cell: machine => {
        const note = moves.get(nameOf(machine))?.step ?? machine.note ?? (machine.replication && roleText(machine.replication))
        return h('bdi', { title: note }, note)
      },
    },
  ]
  return columns.filter(({ title }) => !omitted.includes(title))
}
