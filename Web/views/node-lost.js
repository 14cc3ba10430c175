import { h, together } from '../parts/element.js'
import { EventList } from '../parts/lists.js'
import { machinesByOwner } from '../state/machines.js'
import { counted } from '../words/numbers.js'
import { clock } from '../words/times.js'

/**
 * What the cluster did about a lost node.
 * @param {{ events: ClusterEvent[], cluster: Cluster }} props events: those about the node
 */
export function Loss({ events, cluster }) {
  const lost = events.find(event => event.kind === 'node-lost')
  if (!lost) return null
  const since = cluster.events.filter(event => event.id >= lost.id)
  const votes = since.find(event => event.kind === 'votes-changed')
  const fenced = since.find(event => event.node === lost.node && /^node-(fenced|confirmed-off)$/.test(event.kind))
  const name = cluster.status?.nodes.find(node => node.id === lost.node)?.name ?? ''
  const starting = [...cluster.machines.values()].filter(machine => machine.failoverSource === name && machine.owner !== name)
  const left = (machinesByOwner(cluster).get(name)?.length ?? 0) + starting.length
  const steps = [
    { title: 'Node stopped responding', isDone: true, note: clock(lost.time) },
    // With two nodes and a witness they stay as they are.
    ...votes || !fenced ? [{ title: 'Votes recalculated', isDone: Boolean(votes), note: votes && clock(votes.time) }] : [],
    { title: 'Node fenced', isDone: Boolean(fenced), note: fenced && clock(fenced.time) },
    { title: 'VMs failed over', isDone: Boolean(fenced) && left === 0, note: left > 0 && `${counted(left, 'VM')} remaining` },
  ]
  const now = steps.findIndex(step => !step.isDone)
  return together(
    h('ol.phases', steps.map(({ title, isDone, note }, index) =>
      h('li', { key: title, className: isDone ? 'is-done' : index === now && 'is-now' }, title, h('br'), h('span.quiet', note)))),
    h('h2.subhead', 'Failover events'),
    h(EventList, { events: since.filter(event => event.kind.startsWith('machine-')).slice(0, 20) }))
}

/** @param {{ name: string, awaitsPowerOff: boolean }} props awaitsPowerOff: whether VMs on NFS may be waiting for the node */
export const WhatToDo = ({ name, awaitsPowerOff }) => together(
  h('h2.subhead', 'Recommended actions'),
  h('ol.steps-to-do',
    h('li', `Check the power and network connection of ${name}.`),
    awaitsPowerOff && h('li', `VMs on NFS fail over only after ${name} was powered off or reset. `
      + 'If it has no BMC and no watchdog, power it off yourself, and select "Confirm node is off".'),
    h('li', 'When the node is back online, it rejoins automatically and accepts VMs again.'),
    h('li', 'If the node will not return, evict it. This removes its vote and its certificate.')))

/**
 * What isolation means, and the two ways to end it.
 * @param {{ name: string }} props
 */
export const Isolation = ({ name }) => together(
  h('h2.subhead', 'Recommended actions'),
  h('p', `${name} can access the volumes, but cannot reach the cluster. Its VMs keep running. They cannot be started, migrated, changed or backed up, `
    + 'and their thin disks cannot grow.'),
  h('ol.steps-to-do',
    h('li', `Repair the cluster network. ${name} then rejoins automatically, and its VMs are not interrupted.`),
    h('li', `Or fence ${name} from a node with quorum. Its VMs then restart on other nodes.`)))
