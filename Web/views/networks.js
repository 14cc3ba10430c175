import { validate } from '../actions/cluster.js'
import { createNetwork, networkActions } from '../actions/networks.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { route, useAnswer } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { useCluster, useStore } from '../state/store.js'
import { bad, good, unknown, warning } from '../words/conditions.js'
import { bandwidth, byName, counted, some } from '../words/numbers.js'

export function Networks() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const nodes = [...cluster.nodes.values()]
  const bridges = [...new Set(nodes.flatMap(node => node.facts?.bridges ?? []))].sort(byName)
  const note = 'The cluster network, the VM networks and the bridges of each node.'
  const [changes, setChanges] = useState(0)
  const [name, select] = useState('')
  /** @type {Answer<NetworkStatus[]>} */
  const { answer: networks, problem } = useAnswer(route('cluster', 'networks'), changes + useNow(pauseBetweenLooks))
  const selected = networks?.length === 1 ? networks[0] : networks?.find(({ network }) => network.name === name)
  const actions = [
    selected ? networkActions(selected, session, () => setChanges(changes => changes + 1)) : [],
    [createNetwork(session), { ...validate(session), label: 'Validate networks…' }],
  ]
  return h(Page, {
    title: 'Networks', subject: selected?.network.name, shell: 'apus network list', actions,
    note: selected || !networks?.length ? undefined : 'Select a VM network to see its actions.',
  },
    h(Heading, { title: 'Networks', note }),
    table({
      name: 'cluster network', className: 'by-node stacked', rows: nodes,
      record: ({ name, address, facts }) => ({ Node: name, Address: address, Reachable: Boolean(facts) }),
    },
      h('thead', h('tr', h('th', 'Network'), nodes.map(node => h('th', { key: node.name }, node.name)))),
      h('tbody', h('tr', h('th', { scope: 'row' }, h('b', 'Cluster')), nodes.map(node =>
        h('td', { key: node.name, 'data-title': node.name }, h(ConditionText, { is: node.facts ? good(node.address) : bad(node.address) })))))),
    h(MachineNetworks, { nodes: nodes.map(node => node.name), networks, problem, selected, select }),
    h('section',
      h('h2.subhead', 'Host bridges', h('span.quiet', 'A VM can migrate only to nodes that have its bridges.')),
      bridges.length === 0 ? h('p.quiet', isLoaded(cluster, 'nodes') ? 'No node has a bridge.' : 'Loading…') : table({
        name: 'host bridges', className: 'by-node stacked', rows: bridges,
        record: bridge => ({
          Bridge: bridge, 'Used by': usersOf(bridge, cluster),
          ...Object.fromEntries(nodes.map(node => [`State on ${node.name}`, bridgeAt(node, bridge).word])),
        }),
      },
        h('thead', h('tr', h('th', 'Bridge'), h('th', 'Used by'), nodes.map(node => h('th', { key: node.name }, node.name)))),
        h('tbody', bridges.map(bridge => h('tr', { key: bridge },
          h('th', { scope: 'row' }, h('b', bridge)),
          h('td', { 'data-title': 'Used by' }, usersOf(bridge, cluster)),
          nodes.map(node =>
            h('td', { key: node.name, 'data-title': node.name }, h(ConditionText, { is: bridgeAt(node, bridge) })))))))))
}

const pauseBetweenLooks = 5000

/**
 * Those that the cluster describes for all nodes.
 * @param {{ nodes: string[], networks?: NetworkStatus[], problem?: string, selected?: NetworkStatus, select: (name: string) => void }} props
 */
function MachineNetworks({ nodes, networks, problem, selected, select }) {
  return h('section',
    h('h2.subhead', 'VM networks', h('span.quiet', 'A VM can migrate only to nodes that have its networks.')),
    !networks && h('p.quiet', linked(problem) ?? 'Loading…'),
    networks?.length === 0 && h('p', 'No VM networks are defined.'),
    Boolean(networks?.length) && table({ name: 'VM networks', className: 'by-node stacked', rows: networks ?? [], record: status => networkRecord(status, nodes) },
      h('thead', h('tr', h('th', 'Network'), h('th', 'VMs'), h('th', 'Traffic'), nodes.map(node => h('th', { key: node }, node)))),
      h('tbody', networks?.map(({ network, machines, nodes: reach }) => h('tr', { key: network.name },
        h('th', { scope: 'row' },
          h('label',
            h('input', { type: 'radio', name: 'network', checked: network === selected?.network, onChange: () => select(network.name) }),
            ' ', h('b', network.name)),
          h('br'), h('small.quiet', aboutNetwork(network))),
        h('td', { 'data-title': 'VMs' }, machines.length ? some(machines.map(vmLabel)) : '-'),
        h('td', { 'data-title': 'Traffic' }, bandwidth(Object.values(reach).reduce((sum, one) => sum + (one.bytesPerSecond ?? 0), 0))),
        nodes.map(node => h('td', { key: node, 'data-title': node }, h(ConditionText, { is: networkAt(reach[node]) }),
          reach[node]?.problem && h('p.small.quiet', linked(reach[node].problem)))))))))
}

/** @param {NetworkStatus} status @param {string[]} nodes */
const networkRecord = ({ network: { name, uplink, vlan, isIsolated, note }, machines, nodes: reach }, nodes) => ({
  Network: name, Uplink: uplink, VLAN: vlan, Isolated: Boolean(isIsolated), Note: note, VMs: machines,
  'Traffic (bytes/s)': Object.values(reach).reduce((sum, one) => sum + (one.bytesPerSecond ?? 0), 0),
  ...Object.fromEntries(nodes.map(node => [`State on ${node}`, networkAt(reach[node]).word])),
})

/** @param {ClusterNetwork} network */
function aboutNetwork({ uplink, vlan, isIsolated, note }) {
  const place = uplink ? `${vlan ? `VLAN ${vlan}` : 'untagged'} on ${uplink}` : 'local to each node'
  return [place, isIsolated && 'isolated', note].filter(Boolean).join(', ')
}

/** @param {NetworkReach | undefined} reach */
const networkAt = reach => !reach?.bridge ? bad('Missing') : reach.isUnlinked ? warning('No link') : good('Up')

/** @param {string} bridge @param {Cluster} cluster */
function usersOf(bridge, cluster) {
  const adapters = [...cluster.machines.values()].flatMap(machine => machine.machine.definition.interfaces)
    .filter(adapter => adapter.bridge === bridge)
  const names = [...new Set(adapters.map(adapter => adapter.name))].slice(0, 3)
  return adapters.length ? `${counted(adapters.length, 'adapter')} (${names.join(', ')})` : '-'
}

/** @param {NodeStatus} node @param {string} bridge */
function bridgeAt({ facts }, bridge) {
  if (!facts) return unknown('Unknown')
  if (!facts.bridges.includes(bridge)) return bad('Missing')
  return facts.unlinkedBridges?.includes(bridge) ? warning('No link') : good('Up')
}
