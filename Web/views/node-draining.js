import { h, together } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { useMigrations } from '../state/calls.js'
import { isOn, movesUnderWay, nameOf } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { good, moving, waiting } from '../words/conditions.js'
import { counted, mebibytes } from '../words/numbers.js'
import { durationOrNone } from '../words/times.js'

/**
 * How machines leave a node.
 * @param {{ name: string, drain: ClusterTask, machines: VMStatus[] }} props
 */
export function Draining({ name, drain, machines }) {
  const cluster = useCluster()
  const moves = movesUnderWay(cluster)
  const { answer: migrations = [] } = useMigrations(drain.fraction)
  const moved = migrations.filter(({ source, record }) =>
    source === name && record?.outcome === 'completed' && record.startedAt >= drain.startedAt).reverse()
  const left = machines.filter(isOn)
  const resting = machines.length - left.length
  const memory = (/** @type {string} */ machine) => cluster.machines.get(machine)?.machine.definition.memoryMiB ?? 0
  /** @type {import('../state/csv.js').CSVRecord[]} */
  const records = [
    ...moved.map(({ order, record }) => ({
      VM: vmLabel(order.vm), 'Memory (MiB)': memory(order.vm), To: order.destination, State: 'migrated', 'Duration (ms)': record?.totalMilliseconds,
      'Downtime (ms)': record?.blackoutMilliseconds,
    })),
    ...left.map(nameOf).map(vm => ({ VM: vmLabel(vm), 'Memory (MiB)': memory(vm), To: moves.get(vm)?.node, State: moves.has(vm) ? 'migrating' : 'waiting' })),
  ]
  return together(
    h('h2.subhead', `${moved.length} of ${counted(moved.length + left.length, 'VM')} migrated`),
    h('div.queue', { 'aria-hidden': true },
      moved.map(({ id, order }) => h(Piece, { key: id, name: order.vm, memory: memory(order.vm), part: 1 })),
      left.map(nameOf).map(name => h(Piece, { key: name, name, memory: memory(name), part: moves.get(name)?.fraction ?? 0 }))),
    table({ name: `drain of ${name}`, rows: records, record: record => record },
      heads({ VM: '', Memory: 'number', To: '', State: '', Duration: 'number', Downtime: 'number' }),
      h('tbody',
        moved.map(({ id, order, record }) => h('tr', { key: id },
          h('th', { scope: 'row' }, vmLabel(order.vm)),
          h('td.number', mebibytes(memory(order.vm))),
          h('td', order.destination),
          h('td', h(ConditionText, { is: good('Migrated') })),
          h('td.number', durationOrNone(record?.totalMilliseconds)),
          h('td.number', durationOrNone(record?.blackoutMilliseconds)))),
        left.map(machine => h(Waiting, { key: nameOf(machine), machine, move: moves.get(nameOf(machine)) })))),
    resting > 0 && h('p.small.quiet', `${counted(resting, 'VM')} ${resting === 1 ? 'is' : 'are'} stopped and will not be migrated.`))
}

/**
 * As wide as the machine's memory, filled as far as it has moved.
 * @param {{ name: string, memory: number, part: number }} props
 */
const Piece = ({ name, memory, part }) => h('i', { title: name, style: { '--size-of': memory, '--part': `${part * 100}%` } })

/** @param {{ machine: VMStatus, move?: ClusterTask }} props */
const Waiting = ({ machine, move }) => h('tr',
  h('th', { scope: 'row' }, vmLabel(nameOf(machine))),
  h('td.number', mebibytes(machine.machine.definition.memoryMiB)),
  h('td', move?.node),
  h('td', h(ConditionText, { is: move ? moving('Migrating') : waiting('Waiting') })),
  h('td.number.quiet', { colSpan: 2 }, move?.step ?? machine.note))
