import { Bar } from '../parts/bar.js'
import { h, together, useEffect, useState } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { ConditionText, Sign } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { call, route, useMigrations } from '../state/calls.js'
import { memoryOf, movesUnderWay, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { bad, good, waiting } from '../words/conditions.js'
import { counted, mebibytes } from '../words/numbers.js'
import { durationOrNone } from '../words/times.js'
import { MoveKind, byMerit, hindrance } from './move-destination.js'
import { Close, Wizard, useStep } from './wizard.js'

/** @typedef {Map<string, DestinationPlan[]>} Plans where each machine could move, the best first */

/** @param {{ machines: VMStatus[] }} props */
export function MoveMany({ machines }) {
  const { work, goTo } = useStep()
  const [kind, setKind] = useState(/** @type {MigrationKind} */ ('live'))
  const [all, setAll] = useState('')
  const [own, setOwn] = useState(/** @type {Record<string, string>} */ ({}))
  const plans = usePlans(machines, kind, !work)
  const underWay = movesUnderWay(useCluster())
  const isMoving = machines.some(machine => underWay.has(nameOf(machine)))

  /** @param {string} name */
  const destinationOf = name => {
    const possible = (plans.get(name) ?? []).filter(option => hindrance(option) === undefined)
    const wanted = own[name] ?? all
    return wanted ? possible.find(option => option.node === wanted) : possible[0]
  }
  const moves = machines.map(nameOf).flatMap(name => destinationOf(name)?.plan ?? [])
  const begin = () => {
    for (const { order: move } of moves) {
      order(`Migrating ${move.vm} to ${move.destination}`, 'POST', route('machines', move.vm, 'migration'), move)
    }
    goTo(2, String(Date.now()))
  }
  return h(Wizard, {
    title: `Migrate ${counted(machines.length, 'VM')}`, note: mebibytes(memoryOf(machines)), cancel: pageOf('machines'), steps: [
      {
        title: 'Destination', isReady: moves.length > 0, word: `Migrate ${counted(moves.length, 'VM')}`, next: begin, show: () => together(
          h(MoveKind, { kind, setKind }),
          h(NodeForAll, { all, setAll: node => { setAll(node); setOwn({}) } }),
          h('table',
            heads({ VM: '', Memory: 'number', From: '', To: '', Duration: 'number', Downtime: 'number' }),
            h('tbody', machines.map(machine => h(PlanRow, {
              key: nameOf(machine), machine, options: plans.get(nameOf(machine)), chosen: destinationOf(nameOf(machine)),
              choose: node => setOwn({ ...own, [nameOf(machine)]: node }),
            }))))),
      },
      {
        title: 'Migrating', show: () => h(Moves, { machines, since: Number(work) }),
        buttons: () => h(Close, { to: pageOf('machines'), note: isMoving ? 'You can leave this page. The migrations continue in the background.' : '' }),
      },
    ],
  })
}

/**
 * Each is measured, one after the other.
 * @param {VMStatus[]} machines
 * @param {MigrationKind} kind
 * @param {boolean} isAsked
 * @returns {Plans}
 */
function usePlans(machines, kind, isAsked) {
  const [plans, setPlans] = useState(/** @type {Plans} */ (new Map()))
  const names = machines.map(nameOf).join('/')
  useEffect(() => {
    let isWanted = isAsked
    const measure = async () => {
      setPlans(new Map())
      for (const name of names.split('/')) {
        if (!isWanted) return
        const answer = await call('POST', route('machines', name, 'migration-plans'), { kind }).catch(() => [])
        if (isWanted) setPlans(plans => new Map(plans).set(name, byMerit(answer)))
      }
    }
    measure()
    return () => { isWanted = false }
  }, [names, kind, isAsked])
  return plans
}

/** @param {{ all: string, setAll: (node: string) => void }} props */
const NodeForAll = ({ all, setAll }) => h('p', h('label', 'Destination for all VMs ',
  h('select.input', { value: all, onChange: event => setAll(event.target.value) },
    h('option', { value: '' }, 'Best node for each VM'),
    [...useCluster().nodes.keys()].map(node => h('option', { key: node }, node)))))

/** @param {{ machine: VMStatus, options?: DestinationPlan[], chosen?: DestinationPlan, choose: (node: string) => void }} props */
function PlanRow({ machine, options, chosen, choose }) {
  const name = nameOf(machine)
  return h('tr',
    h('th', { scope: 'row' }, vmLabel(name)),
    h('td.number', mebibytes(memoryOf([machine]))),
    h('td', machine.owner),
    h('td', !options ? h('span.quiet', 'Estimating…') : h('select.input', {
      value: chosen?.node ?? '', 'aria-label': `Destination of ${vmLabel(name)}`, onChange: event => choose(event.target.value),
    },
      !chosen && h('option', { value: '' }, 'Do not migrate'),
      options.map(option => h('option', { key: option.node, disabled: hindrance(option) !== undefined }, option.node)))),
    chosen ? together(
      h('td.number', durationOrNone(chosen.plan?.predictedTotalMilliseconds)),
      h('td.number', durationOrNone(chosen.plan?.predictedBlackoutMilliseconds)))
      : h('td.quiet', { colSpan: 2 }, options && ((options[0] && hindrance(options[0])) ?? 'The VM cannot migrate to this node.')))
}

/** The clocks of browser and node may differ by this many milliseconds. */
const tolerance = 5000

/** @param {{ machines: VMStatus[], since: number }} props */
function Moves({ machines, since }) {
  const isNew = (/** @type {{ startedAt: string }} */ { startedAt }) => Date.parse(startedAt) > since - tolerance
  const tasks = [...useCluster().tasks.values()].filter(task => task.kind === 'migration' && isNew(task))
  const { answer: migrations = [] } = useMigrations(tasks.filter(task => task.outcome).length)
  const records = migrations.flatMap(migration => migration.record ?? []).filter(isNew)
  /** @param {VMStatus} machine */
  const csvRecord = machine => {
    const name = nameOf(machine)
    const [record, task] = [records.find(record => record.order.vm === name), tasks.find(task => task.subject === name)]
    return {
      VM: vmLabel(name), 'Current node': machine.owner, State: task ? task.outcome ?? 'running' : 'waiting', Error: task?.problem,
      'Duration (ms)': record?.totalMilliseconds, 'Downtime (ms)': record?.blackoutMilliseconds,
    }
  }
  return table({ name: 'migrations', rows: machines, record: csvRecord },
    heads({ VM: '', 'Current node': '', State: '', Duration: 'number', Downtime: 'number' }),
    h('tbody', machines.map(machine => {
      const name = nameOf(machine)
      const record = records.find(record => record.order.vm === name)
      return h('tr', { key: name },
        h('th', { scope: 'row' }, h('a', { href: pageOf('machines', name) }, vmLabel(name))),
        h('td', machine.owner),
        h('td', h(MoveState, { task: tasks.find(task => task.subject === name) })),
        h('td.number', durationOrNone(record?.totalMilliseconds)),
        h('td.number', durationOrNone(record?.blackoutMilliseconds)))
    })))
}

/** @param {{ task?: ClusterTask }} props */
function MoveState({ task }) {
  if (!task) return h(ConditionText, { is: waiting('Waiting') })
  if (task.outcome) return h(ConditionText, { is: task.outcome === 'done' ? good('Migrated') : bad(task.problem ?? 'Not migrated') })
  return h('span.condition',
    h(Sign, { name: 'moving', tone: 'moving' }), h(Bar, { part: task.fraction ?? 0, label: task.title, isMoving: true }), task.step)
}
