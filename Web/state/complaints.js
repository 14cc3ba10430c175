// The banners for the server's protection report. The console adds no problem of its own, so it counts the same as the CLI.
import { reportCondition, verdictTones } from '../words/protection.js'
import { pageOf } from './address.js'
import { displayNameOf } from './machines.js'

/**
 * @typedef {object} Complaint one cause, shown as one banner
 * @property {Tone} tone `quiet` for a notice
 * @property {string} what
 * @property {string[]} [effects] the problems that it causes
 * @property {string} [why] details, and what to do
 * @property {string} [to] the page with the details
 * @property {string} [open] the name of that page
 * @property {string} [vm] the only affected VM
 * @property {string} [warningID] present if an administrator can acknowledge it
 */

/** @type {Tone[]} */
const worstFirst = ['bad', 'warning', 'unknown']

/**
 * The problems that need attention, the worst first.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
export function complaints(cluster) {
  const protection = cluster.status?.protection
  if (!protection) return [{ tone: 'unknown', what: reportCondition(protection).word }]
  return linkedComplaints(protection.problems, cluster).sort((a, b) => worstFirst.indexOf(a.tone) - worstFirst.indexOf(b.tone))
}

/**
 * The notices that need review. They do not affect the verdict.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
export const notices = cluster => linkedComplaints(cluster.status?.protection?.notices ?? [], cluster).map(notice => ({ ...notice, tone: 'quiet' }))

/** @param {ProtectionProblem[]} problems @param {Cluster} cluster @returns {Complaint[]} */
const linkedComplaints = (problems, cluster) =>
  causesOf(problems).map(([problem, effects]) => ({ ...complaintOf(problem, effects), ...linkOf(problem, cluster) }))

/**
 * One banner for each cause among some problems, such as those of a node.
 * @param {ProtectionProblem[]} problems
 */
export const complaintsOf = problems => causesOf(problems).map(([problem, effects]) => complaintOf(problem, effects))

/**
 * Groups problems by cause. An effect whose cause is not among them counts as a cause.
 * @param {ProtectionProblem[]} problems
 * @returns {[ProtectionProblem, ProtectionProblem[]][]}
 */
const causesOf = problems => problems.filter(({ causedBy }) => !causedBy || !problems.some(({ id }) => id === causedBy))
  .map(cause => [cause, problems.filter(({ causedBy }) => causedBy && causedBy === cause.id)])

/** @param {ProtectionProblem} cause @param {ProtectionProblem[]} effects @returns {Complaint} */
function complaintOf(cause, effects) {
  const { message, remedy, machines, id, canAcknowledge } = cause
  const tone = worstFirst.find(tone => [cause, ...effects].some(({ severity }) => verdictTones[severity] === tone)) ?? 'warning'
  // An effect often repeats its cause after the first sentence.
  const texts = [...new Set(effects.map(effect => effect.message.replace(/(?<=\.) [^]*/, '')))]
  return { tone, what: message, effects: texts, why: remedy, vm: machines.length === 1 ? machines[0] : undefined, warningID: canAcknowledge ? id : undefined }
}

/**
 * The page with the details of a problem.
 * @param {ProtectionProblem} problem
 * @param {Cluster} cluster
 */
function linkOf({ kind, node, machines, volumes = [] }, cluster) {
  const vm = machines.length === 1 ? cluster.machines.get(machines[0]) : undefined
  if (kind === 'backup') return { to: pageOf('backups'), open: 'backups' }
  if (kind === 'replica') return { to: pageOf('replication'), open: 'replication' }
  if (volumes.length === 1) return { to: pageOf('storage', volumes[0]), open: volumes[0] }
  if (volumes.length > 1) return { to: pageOf('storage'), open: 'storage' }
  if (machines.length === 1) return { to: pageOf('machines', machines[0]), open: vm ? displayNameOf(vm) : machines[0] }
  if (machines.length > 1) return { to: `${pageOf('machines')}?state=attention`, open: 'VM list' }
  return node ? { to: pageOf('nodes', node), open: node } : {}
}
