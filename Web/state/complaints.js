import { machineCondition, troubles, wasStopped } from '../words/conditions.js'
import { some } from '../words/numbers.js'
import { pageOf } from './address.js'
import { hasOldKeys, nameOf, needsAttention, sortedMachines } from './machines.js'
import { roomCure } from './outlook.js'

/** @typedef {{ tone: Tone, what: string, why?: string, to?: string, open?: string }} Complaint why: and what to do; open: who is there */

/**
 * What somebody should look at: the worst first.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
export function complaints(cluster) {
  const { status } = cluster
  /** @type {Complaint[]} */
  const said = (status?.warnings ?? []).map(what => ({ tone: 'warning', what }))
  if (status?.witness?.condition === 'lost') said.unshift({ tone: 'warning', what: 'The witness is lost.', why: status.witness.problem })
  /** @type {Complaint[]} */
  const room = (status?.shortages ?? []).map(({ node, machines, count, reason }) => ({
    tone: 'warning',
    what: reason ? `No other node can run ${some(machines, count)} if ${node} fails.` : `No node has room for ${some(machines, count)} if ${node} is lost.`,
    why: reason ?? roomCure(status?.nodes ?? []),
  }))
  return [...aboutMachines(cluster), ...[...cluster.nodes.values()].flatMap(node => aboutNode(node, cluster)), ...said, ...room, ...aboutKeys(cluster)]
}

const mostSingly = 3

/**
 * Many machines are one complaint.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
function aboutMachines(cluster) {
  const machines = sortedMachines(cluster).filter(needsAttention)
  if (machines.length > mostSingly) return [{
    tone: 'bad', what: `${machines.length} machines need attention.`, why: `${some(machines.map(nameOf))}.`,
    to: `${pageOf('machines')}?state=attention`, open: 'them',
  }]
  return machines.map(machine => ({
    tone: 'bad', what: `${nameOf(machine)}: ${machineCondition(machine).word.toLowerCase()}.`, why: machine.note,
    to: pageOf('machines', nameOf(machine)), open: nameOf(machine),
  }))
}

/** @param {Cluster} cluster @returns {Complaint[]} */
function aboutKeys(cluster) {
  const names = sortedMachines(cluster).filter(hasOldKeys).map(nameOf)
  return names.length === 0 ? [] : [{
    tone: 'warning', what: `${some(names, names.length)} ${names.length === 1 ? 'refuses' : 'refuse'} systems that Microsoft has signed since 2026.`,
    why: 'Let it trust newer keys, from its next start. BitLocker may ask for its recovery key then.',
    to: pageOf('machines', names[0], 'change'), open: names[0],
  }]
}

/** @param {NodeStatus} node @param {Cluster} cluster @returns {Complaint[]} */
function aboutNode(node, { status, events }) {
  const member = status?.nodes.find(member => member.name === node.name)
  /** @param {string} what @param {string} why @param {Tone} [tone] @returns {Complaint} */
  const complaint = (what, why, tone = 'warning') => ({ tone, what, why, to: pageOf('nodes', node.name), open: node.name })
  // The cluster's own warning explains it.
  if (member?.state === 'isolated') return []
  if (member && !member.isPresent) {
    return wasStopped(member, events) ? [] : [complaint(`${node.name} is lost.`, 'Look whether it has power and its network.', 'bad')]
  }
  if (node.problem) return [complaint(`${node.name} does not answer.`, node.problem)]
  if (member?.state === 'quarantined') {
    return [complaint(`${node.name} was lost three times within an hour.`, 'It gets no machines until you let it take them again.')]
  }
  return troubles(node).map(trouble => complaint(`At ${node.name}, ${trouble}.`, 'Check its cable and its port of the switch.'))
}
