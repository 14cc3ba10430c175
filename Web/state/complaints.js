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
  if (status?.witness?.condition === 'lost') said.unshift({ tone: 'warning', what: 'The witness is unreachable.', why: status.witness.problem })
  /** @type {Complaint[]} */
  const room = (status?.shortages ?? []).map(({ node, machines, count, reason }) => ({
    tone: 'warning',
    what: reason ? `No other node can run ${some(machines, count)} if ${node} fails.`
      : `No other node has enough free memory for ${some(machines, count)} if ${node} fails.`,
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
    tone: 'bad', what: `${machines.length} VMs need attention.`, why: `${some(machines.map(nameOf))}.`,
    to: `${pageOf('machines')}?state=attention`, open: 'VM list',
  }]
  return machines.map(machine => ({
    tone: 'bad', what: `${nameOf(machine)}: ${machineCondition(machine).word}.`, why: machine.note,
    to: pageOf('machines', nameOf(machine)), open: nameOf(machine),
  }))
}

/** @param {Cluster} cluster @returns {Complaint[]} */
function aboutKeys(cluster) {
  const names = sortedMachines(cluster).filter(hasOldKeys).map(nameOf)
  return names.length === 0 ? [] : [{
    tone: 'warning', what: `${some(names, names.length)} cannot boot operating systems that Microsoft has signed since 2026.`,
    why: 'Enable the newer Secure Boot keys in the VM settings. They apply at the next start, when BitLocker may ask for its recovery key.',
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
    return wasStopped(member, events) ? [] : [complaint(`${node.name} has failed.`, 'Check its power and network connection.', 'bad')]
  }
  if (node.problem) return [complaint(`${node.name} is not responding.`, node.problem)]
  if (member?.state === 'quarantined') {
    return [complaint(`${node.name} is quarantined because it failed three times within an hour.`, 'The node accepts no VMs until you resume it.')]
  }
  return troubles(node).map(trouble => complaint(`On ${node.name}, ${trouble}.`, 'Check the cable and the switch port.'))
}
