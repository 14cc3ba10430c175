import { validate } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { route, useAnswer } from '../state/calls.js'
import { useCluster, useStore } from '../state/store.js'
import { bad, good, unknown, warning } from '../words/conditions.js'
import { bandwidth, byName, counted, listed, some } from '../words/numbers.js'

export function Networks() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const nodes = [...cluster.nodes.values()]
  const bridges = [...new Set(nodes.flatMap(node => node.facts?.bridges ?? []))].sort(byName)
  const note = 'The cluster network, the VM networks and the bridges of each node.'
  const actions = [[{ ...validate(session), label: 'Validate networks…' }]]
  return h(Page, { title: 'Networks', shell: 'apus validate --tests network', actions },
    h(Heading, { title: 'Networks', note }),
    h('table.by-node',
      h('thead', h('tr', h('th', 'Network'), nodes.map(node => h('th', { key: node.name }, node.name)))),
      h('tbody', h('tr', h('th', { scope: 'row' }, h('b', 'Cluster')), nodes.map(node =>
        h('td', { key: node.name }, h(ConditionText, { is: node.facts ? good(node.address) : bad(node.address) })))))),
    h(MachineNetworks, { nodes: nodes.map(node => node.name) }),
    h('section',
      h('h2.subhead', 'Host bridges', h('span.quiet', 'A VM can migrate only to nodes that have its bridges.')),
      bridges.length === 0 ? h('p.quiet', 'No node has a bridge.') : h('table.by-node',
        h('thead', h('tr', h('th', 'Bridge'), h('th', 'Used by'), nodes.map(node => h('th', { key: node.name }, node.name)))),
        h('tbody', bridges.map(bridge => h('tr', { key: bridge },
          h('th', { scope: 'row' }, h('b', bridge)),
          h('td', usersOf(bridge, cluster)),
          nodes.map(node => h('td', { key: node.name }, h(ConditionText, { is: bridgeAt(node, bridge) })))))))))
}

const pauseBetweenLooks = 5000

/**
 * Those that the cluster describes for all nodes.
 * @param {{ nodes: string[] }} props
 */
function MachineNetworks({ nodes }) {
  const { answer: networks, problem } = /** @type {Answer<NetworkStatus[]>} */ (useAnswer(route('cluster', 'networks'), useNow(pauseBetweenLooks)))
  return h('section',
    h('h2.subhead', 'VM networks', h('span.quiet', 'A VM can migrate only to nodes that have its networks.')),
    !networks && h('p.quiet', problem ?? 'Loading…'),
    networks?.length === 0 && h('p', 'No VM networks are defined. To create one on all nodes, run: ',
      h('code', 'apus network add office --uplink bond0 --vlan 20')),
    Boolean(networks?.length) && h('table.by-node',
      h('thead', h('tr', h('th', 'Network'), h('th', 'VMs'), h('th', 'Traffic'), nodes.map(node => h('th', { key: node }, node)))),
      h('tbody', networks?.map(({ network, machines, nodes: reach }) => h('tr', { key: network.name },
        h('th', { scope: 'row' }, h('b', network.name), h('br'), h('small.quiet', aboutNetwork(network))),
        h('td', machines.length ? some(machines) : '-'),
        h('td', bandwidth(Object.values(reach).reduce((sum, one) => sum + (one.bytesPerSecond ?? 0), 0))),
        nodes.map(node => h('td', { key: node }, h(ConditionText, { is: networkAt(reach[node]) }),
          reach[node]?.problem && h('p.small.quiet', reach[node].problem))))))))
}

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
