import { h } from '../parts/element.js'
import { ConditionSign, Icon } from '../parts/sign.js'
import { pageOf, useAddress, withQuery } from '../state/address.js'
import { isLoaded } from '../state/cluster.js'
import { unreadVolumes, volumesOf } from '../state/disks.js'
import { isMoving, isTemplate } from '../state/machines.js'
import { needsAttention } from '../state/protection.js'
import { refusal } from '../state/session.js'
import { hasOneNode } from '../state/setup.js'
import { useCluster, useStore } from '../state/store.js'
import { nodeCondition, volumeCondition } from '../words/conditions.js'
import { grouped, percent } from '../words/numbers.js'
import { VMGroups } from './vm-tree.js'

export function Tree() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const mayNot = refusal(session, 'administrator')
  const { parts, query } = useAddress()
  const here = withQuery(pageOf(...parts), query)
  const machines = [...cluster.machines.values()]
  const volumes = volumesOf(cluster)
  /** @param {string} to @param {ReactNode} label @param {ReactNode[]} rest */
  const item = (to, label, ...rest) =>
    h('li', { key: to }, h('a', { href: to, 'aria-current': isCurrent(to, here) ? 'page' : undefined }, h('span', label), ...rest))
  /** @param {string} to @param {string} icon @param {string} label @param {ReactNode} [count] */
  const leaf = (to, icon, label, count) =>
    h('li', h('a.leaf', { href: to, 'aria-current': isCurrent(to, here) ? 'page' : undefined },
      h(Icon, { name: icon }), h('span', label), count))
  /** @param {DataSource} source @param {number} value */
  const countOf = (source, value) => isLoaded(cluster, source) && count(value)
  if (!session?.cluster) return h('nav.tree', { 'aria-label': 'Node' }, h('ul',
    leaf(pageOf(), 'node', session?.node ?? 'This node'),
    leaf(pageOf('reports'), 'report', 'Validation reports'),
    !mayNot && leaf(pageOf('users'), 'user', 'Users')))
  const ofMachines = [
    item(pageOf('machines'), 'All VMs', countOf('machines', machines.length)),
    item(`${pageOf('machines')}?state=attention`, 'Needs attention', countOf('machines', machines.filter(machine => needsAttention(machine, cluster)).length)),
    !hasOneNode(cluster) && item(`${pageOf('machines')}?state=moving`, 'Migrating', countOf('machines', machines.filter(isMoving).length)),
    item(`${pageOf('machines')}?state=template`, 'Templates', countOf('machines', machines.filter(isTemplate).length)),
  ]
  const groups = h(VMGroups, { current: parts[0] === 'machines' ? parts[1] : undefined })
  if (session.seesSomeMachines) return h('nav.tree', { 'aria-label': 'Cluster' }, h('ul',
    h(Branch, { icon: 'machine', label: 'Your VMs' }, ofMachines, groups),
    leaf(pageOf('what-if'), 'node', 'What if nodes fail'),
    machines.some(machine => machine.replication) && leaf(pageOf('replication'), 'cluster', 'Replication'),
    leaf(pageOf('tasks'), 'tasks', 'Tasks'),
    leaf(pageOf('events'), 'events', 'Events')))
  return h('nav.tree', { 'aria-label': 'Cluster' }, h('ul',
    leaf(pageOf(), 'cluster', `Cluster ${session.cluster}`),
    h(Branch, { icon: 'machine', label: 'VMs' },
      ofMachines,
      item(pageOf('imports'), 'Imports'),
      item(pageOf('deleted-machines'), 'Deleted'),
      groups),
    h(Branch, { icon: 'node', label: 'Nodes' },
      item(pageOf('nodes'), 'All nodes', countOf('nodes', cluster.nodes.size)),
      [...cluster.nodes.values()].map(node =>
        item(pageOf('nodes', node.name), node.name, h(ConditionSign, { is: nodeCondition(node, cluster) })))),
    h(Branch, { icon: 'storage', label: 'Storage' },
      item(pageOf('storage'), 'All volumes', countOf('disks', volumes.length)),
      unreadVolumes(cluster).map(label => item(pageOf('storage', label), label, h(ConditionSign, { is: volumeCondition({ label }, cluster) }))),
      volumes.map(volume => {
        const is = volumeCondition(volume, cluster)
        return item(pageOf('storage', volume.label), volume.label, is.tone === 'good' ? count(percent(volume.usedPart)) : h(ConditionSign, { is }))
      })),
    leaf(pageOf('images'), 'image', 'Images'),
    leaf(pageOf('networks'), 'network', 'Networks'),
    leaf(pageOf('firewall'), 'firewall', 'Firewall'),
    leaf(pageOf('devices'), 'device', 'Device mappings'),
    leaf(pageOf('reports'), 'report', 'Validation reports'),
    leaf(pageOf('tasks'), 'tasks', 'Tasks'),
    leaf(pageOf('events'), 'events', 'Events'),
    leaf(pageOf('backups'), 'storage', 'Backups'),
    leaf(pageOf('replication'), 'cluster', 'Replication'),
    leaf(pageOf('maintenance'), 'maintenance', 'Maintenance'),
    !mayNot && leaf(pageOf('receivers'), 'receiver', 'Notifications'),
    !mayNot && leaf(pageOf('users'), 'user', 'Users')))
}

/** @param {ReactNode} value */
const count = value => h('span.count', typeof value === 'number' ? grouped(value) : value)

/** These items are also current on the pages below them, such as the fence device of a node or a report. */
const roofs = /^#\/(nodes\/[^/]+|storage\/[^/]+|firewall|devices|reports|receivers|users)$/

/** @param {string} to @param {string} here */
const isCurrent = (to, here) => to === here || roofs.test(to) && here.startsWith(`${to}/`)
  || to !== pageOf('machines') && here.startsWith(`${to}?`)

/** @param {{ icon: string, label: string, children?: ReactNode }} props */
const Branch = ({ icon, label, children }) =>
  h('li', h('details', { open: true }, h('summary', h(Icon, { name: icon }), label), h('ul', children)))
