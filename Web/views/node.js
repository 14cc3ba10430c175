import { nodeActions } from '../actions/nodes.js'
import { Page } from '../frame/page.js'
import { h, together } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { ComplaintList, EventList } from '../parts/lists.js'
import { ConditionText } from '../parts/sign.js'
import { Spark } from '../parts/spark.js'
import { table } from '../parts/table.js'
import { VMLink } from '../parts/vm-name.js'
import { eventsAbout } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { complaintsOf } from '../state/complaints.js'
import { usesNFS } from '../state/disks.js'
import { isOn, machinesByOwner, memoryOf, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { impactOf, problemsOfNode, protectionOf } from '../state/protection.js'
import { hidesQuorum } from '../state/setup.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { conditionText, machineCondition, nodeCondition } from '../words/conditions.js'
import { bytes, mebibytes, outOf, percent } from '../words/numbers.js'
import { History } from './load-history.js'
import { machineRecord } from './machine-columns.js'
import { Missing } from './missing.js'
import { Devices } from './node-devices.js'
import { Draining } from './node-draining.js'
import { Isolation, Loss, WhatToDo } from './node-lost.js'
import { Impact, ProtectionCell } from './protection.js'

/** @param {{ name: string }} props */
export function Node({ name }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const node = cluster.nodes.get(name)
  if (!node) return h(Missing, { what: 'node', name, isLoading: !isLoaded(cluster, 'nodes') })
  const member = cluster.status?.nodes.find(member => member.name === name)
  const is = nodeCondition(node, cluster)
  const isAway = member?.isPresent === false
  const machines = machinesByOwner(cluster).get(name) ?? []
  const awaitsPowerOff = is.word === 'Failed' && machines.length > 0 && usesNFS(cluster)
  const problems = problemsOfNode(name, cluster)
  const drain = [...cluster.tasks.values()].find(task => task.kind === 'drain' && task.subject === name && !task.outcome)
  const events = cluster.events.filter(event => event.node === member?.id)
  return h(Page, { title: name, note: conditionText(is), actions: nodeActions(node, cluster, session), shell: 'apus node list' },
    h(Heading, { title: is.word === 'Failed' ? `${name} has failed` : name, is, note: node.problem ? `${conditionText(is)}. ${node.problem}` : details(node, hidesQuorum(cluster) ? undefined : member, is) },
      drain && h('button.button', { onClick: () => stopDraining(name) }, 'Cancel drain')),
    problems.length > 0 && h('div.attention', h(ComplaintList, { items: complaintsOf(problems) })),
    (!isAway || member?.state === 'isolated') && h('p.note', h(Impact, { impact: impactOf(name, cluster), isOnlyNode: cluster.status?.nodes.length === 1 })),
    h('div.columns.is-wide-left',
      h('section',
        is.word === 'Failed' ? h(Loss, { events, cluster }) : drain ? h(Draining, { name, drain, machines }) : h(Machines, { machines, cluster })),
      h('section',
        member?.state === 'isolated' ? h(Isolation, { name }) : isAway ? h(WhatToDo, { name, awaitsPowerOff }) : h(Load, { name, load: node.facts && cluster.load.get(name) }),
        node.facts && h(Memory, { facts: node.facts }),
        node.facts && h(Versions, { facts: node.facts }))),
    !isAway && h('section', h(History, { subject: name, tops: { memory: cluster.load.get(name)?.memoryBytes } })),
    h('section',
      h('h2.subhead', 'Events', h('a', { href: eventsAbout(name) }, `All events for ${name}`)),
      h(EventList, { events: events.slice(0, 8) })),
    node.facts && h(Devices, { name, facts: node.facts, mayAddVolume: cluster.nodes.size === 1 && !refusal(session, 'administrator') }))
}

/** @param {NodeStatus} node @param {ClusterMemberLine | undefined} member @param {Condition} is */
const details = (node, member, is) =>
  [conditionText(is), node.address, ...member ? [member.isCoordinator && 'coordinator', member.votes ? 'has a vote' : 'has no vote'] : []].filter(Boolean).join(', ')

/** @param {string} name */
const stopDraining = name => order(`Resuming ${name}`, 'POST', route('nodes', name, 'resume'), { failback: false })

/** @param {{ machines: VMStatus[], cluster: Cluster }} props */
const Machines = ({ machines, cluster }) => together(
  h('h2.subhead', 'VMs', machines.every(machine => machine.state !== 'unknown') && h('span.quiet', `${machines.filter(isOn).length} running`)),
  machines.length === 0 ? h('p.quiet', isLoaded(cluster, 'machines') ? 'None.' : 'Loading…') : table(
    { name: `VMs on ${machines[0].owner}`, rows: machines, record: machine => machineRecord(machine, cluster) },
    heads({ VM: '', State: '', Protection: '', Memory: 'number less' }),
    h('tbody', machines.map(machine => h('tr', { key: nameOf(machine) },
      h('th.wrap', { scope: 'row' }, h(VMLink, { name: nameOf(machine) })),
      h('td', h(ConditionText, { is: machineCondition(machine) })),
      h('td', h(ProtectionCell, { protection: protectionOf(machine, cluster) })),
      h('td.number.less', mebibytes(memoryOf([machine]))))))))

/** @param {{ name: string, load?: NodeLoad }} props */
const Load = ({ name, load }) => load && together(
  h('h2.subhead', 'Usage (last hour)'),
  h('div.loads',
    h('span', 'CPU'),
    h(Spark, { values: load.history, top: 1, label: `CPU usage of ${name} in the last hour` }),
    h('b', percent(load.cpu))),
  h('p.quiet', `Memory in use: ${outOf(bytes(load.memoryUsedBytes), bytes(load.memoryBytes))}.`))

/**
 * Only a node that runs VMs with dynamic memory reports reclaimable memory.
 * @param {{ facts: NodeFacts }} props
 */
const Memory = ({ facts }) => facts.memoryReclaimableMiB === undefined ? null : together(
  h('h2.subhead', 'Memory for new VMs'),
  h('dl.facts',
    h('dt', 'Free'), h('dd', mebibytes(facts.memoryAvailableMiB)),
    h('dt', 'Reclaimable'), h('dd', `${mebibytes(facts.memoryReclaimableMiB)} from VMs with dynamic memory`)))

/** @param {{ facts: NodeFacts }} props */
const Versions = ({ facts }) => together(
  h('h2.subhead', 'Versions'),
  h('dl.facts',
    h('dt', 'Apus'), h('dd', facts.apusVersion),
    h('dt', 'QEMU'), h('dd', `${facts.qemuVersion}, ${facts.accelerationProblem ? 'KVM failed' : facts.acceleration === 'kvm' ? 'with KVM' : 'emulated'}`)))
