import { addNode, validate } from '../actions/cluster.js'
import { nodeActions } from '../actions/nodes.js'
import { Page } from '../frame/page.js'
import { Bar } from '../parts/bar.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { ConditionText } from '../parts/sign.js'
import { Spark } from '../parts/spark.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { isLoaded } from '../state/cluster.js'
import { isIsolated, isOn, machinesByOwner, memoryOf } from '../state/machines.js'
import { faultsOfNode, impactOf } from '../state/protection.js'
import { useCluster, useStore } from '../state/store.js'
import { nodeCondition, warning } from '../words/conditions.js'
import { mebibytes, outOf, percent } from '../words/numbers.js'
import { Impact } from './protection.js'

export function Nodes() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [name, setName] = useState('')
  const nodes = [...cluster.nodes.values()]
  const chosen = cluster.nodes.get(name)
  const up = nodes.filter(node => node.facts)
  return h(Page, {
    title: 'Nodes', subject: chosen?.name ?? 'Nodes', note: chosen ? undefined : 'Select a node to see its actions.',
    actions: [
      ...chosen ? nodeActions(chosen, cluster, session) : [],
      [addNode(session), validate(session), { label: 'Fencing order…', to: pageOf('fencing') }],
    ],
    shell: 'apus node list',
  },
    h(Heading, { title: 'Nodes', note: isLoaded(cluster, 'nodes') && `${up.length} of ${nodes.length} online.` }),
    table({ name: 'nodes', className: 'tall choose', rows: nodes, record: node => nodeRecord(node, cluster) },
      heads({ '': '', Node: '', State: '', VMs: 'number', 'CPU (last hour)': 'less', Memory: 'less', 'Failure tolerance': '' }),
      h('tbody', nodes.map(node =>
        h(NodeRow, { key: node.name, node, cluster, isChosen: node === chosen, choose: () => setName(node.name) })))),
    h(Installed, { nodes: up }))
}

/** @param {string} node @param {Cluster} cluster */
const activeVMs = (node, cluster) => (machinesByOwner(cluster).get(node) ?? []).filter(machine => isOn(machine) || isIsolated(machine))

/** @param {NodeStatus} node @param {Cluster} cluster */
function nodeRecord(node, cluster) {
  const { name, address, facts } = node
  const cpu = facts && cluster.load.get(name)?.cpu
  return {
    Node: name, Address: address, State: nodeCondition(node, cluster).word, VMs: activeVMs(name, cluster).length, 'CPU (%)': cpu && Math.round(cpu * 100),
    'VM memory (MiB)': memoryOf(activeVMs(name, cluster)), 'Total memory (MiB)': facts?.memoryTotalMiB, 'Failure tolerance': impactOf(name, cluster)?.summary,
  }
}

/** @param {NodeStatus} node */
const versionRecord = ({ name, facts }) => ({
  Node: name, Apus: facts?.apusVersion, QEMU: facts?.qemuVersion, Acceleration: facts && installed.Acceleration(facts),
  'Memory (MiB)': facts?.memoryTotalMiB, 'Post-copy': facts?.acceptsPostCopy,
})

/** @param {{ node: NodeStatus, cluster: Cluster, isChosen: boolean, choose: () => void }} props */
function NodeRow({ node, cluster, isChosen, choose }) {
  const { name, address, facts } = node
  const load = facts && cluster.load.get(name)
  const member = cluster.status?.nodes.find(member => member.name === name)
  const machines = activeVMs(name, cluster)
  const parts = [member?.isCoordinator && cluster.nodes.size > 1 && 'coordinator', cluster.status?.witness?.holder === name && 'holds the witness']
  const details = (facts && faultsOfNode(name, cluster)[0]?.message) ?? parts.filter(Boolean).join(', ')
  return h('tr',
    h('td', h('input', { type: 'radio', name: 'node', checked: isChosen, onChange: choose, 'aria-label': name })),
    h('th', { scope: 'row' }, h('a', { href: pageOf('nodes', name) }, h('b', name)), h('br'), h('small.quiet', address)),
    h('td', h(ConditionText, { is: nodeCondition(node, cluster) }), h('br'), h('small.quiet', details)),
    h('td.number', machines.length),
    h('td.less', load && h('span.row',
      h(Spark, { values: load.history, top: 1, label: `CPU usage of ${name} in the last hour` }), percent(load.cpu))),
    h('td.less', facts && together(
      h(Bar, { part: memoryOf(machines) / facts.memoryTotalMiB }), h('br'),
      h('small.quiet', outOf(mebibytes(memoryOf(machines)), mebibytes(facts.memoryTotalMiB))))),
    h('td', (member?.isPresent || member?.state === 'isolated') && h(Impact, { impact: impactOf(name, cluster), isOnlyNode: cluster.status?.nodes.length === 1 })))
}

/** @type {Record<string, (facts: NodeFacts) => string>} */
const installed = {
  Apus: facts => facts.apusVersion,
  QEMU: facts => facts.qemuVersion,
  Acceleration: facts => facts.accelerationProblem ? 'KVM failed' : facts.acceleration === 'kvm' ? 'KVM' : 'None (emulation)',
  Memory: facts => mebibytes(facts.memoryTotalMiB),
  'Post-copy': facts => facts.acceptsPostCopy ? 'Supported' : 'Not supported',
}

/** @param {{ nodes: NodeStatus[] }} props those that answer */
const Installed = ({ nodes }) => nodes.length === 0 ? null : h('section',
  h('h2.subhead', 'Versions and capabilities', h('span.quiet', 'Differences are highlighted.')),
  table({ name: 'node versions', className: 'versions', rows: nodes, record: versionRecord },
    h('thead', h('tr', h('td'), nodes.map(node => h('th', { key: node.name }, node.name)))),
    h('tbody', Object.entries(installed).map(([title, valueOf]) => {
      const values = nodes.map(node => node.facts ? valueOf(node.facts) : '-')
      const usual = mostCommon(values)
      return h('tr', { key: title }, h('th', { scope: 'row' }, title), values.map((value, index) =>
        h('td', { key: nodes[index].name }, value === usual ? value : h(ConditionText, { is: warning(value) }))))
    }))))

/** @param {string[]} values */
function mostCommon(values) {
  const count = (/** @type {string} */ value) => values.filter(other => other === value).length
  return [...values].sort((a, b) => count(b) - count(a))[0]
}
