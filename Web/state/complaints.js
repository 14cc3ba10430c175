import { machineCondition } from '../words/conditions.js'
import { some } from '../words/numbers.js'
import { reportCondition, verdictTones } from '../words/protection.js'
import { pageOf } from './address.js'
import { hasFault, hasOldKeys, isIsolated, nameOf, sortedMachines } from './machines.js'

/** @typedef {{ tone: Tone, what: string, why?: string, to?: string, open?: string }} Complaint why: and what to do; open: who is there */

/**
 * What somebody should look at: the worst first.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
export function complaints(cluster) {
  const { protection, otherWarnings, warnings } = cluster.status ?? {}
  /** @type {Complaint[]} */
  const reported = protection?.problems.map(problem => ({ ...complaintOf(problem), ...linkOf(problem) }))
    ?? [{ tone: 'unknown', what: reportCondition(protection).word }]
  /** @type {Complaint[]} */
  const others = (otherWarnings ?? warnings ?? []).map(what => ({ tone: 'warning', what }))
  return [...aboutMachines(cluster), ...reported, ...others, ...aboutKeys(cluster)]
}

/** @param {ProtectionProblem} problem @returns {Complaint} */
export const complaintOf = ({ severity, message, remedy }) => ({ tone: verdictTones[severity], what: message, why: remedy })

/**
 * The page with the details of a problem.
 * @param {ProtectionProblem} problem
 */
function linkOf({ kind, node, machines }) {
  if (kind === 'backup') return { to: pageOf('backups'), open: 'backups' }
  if (kind === 'replica') return { to: pageOf('replication'), open: 'replication' }
  if (machines.length === 1) return { to: pageOf('machines', machines[0]), open: machines[0] }
  if (machines.length > 1) return { to: `${pageOf('machines')}?state=attention`, open: 'VM list' }
  return node ? { to: pageOf('nodes', node), open: node } : {}
}

const mostSingly = 3

/**
 * Many machines are one complaint.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
function aboutMachines(cluster) {
  // The protection report lists an isolated node once for all of its VMs.
  const machines = sortedMachines(cluster).filter(machine => hasFault(machine) && !isIsolated(machine))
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
