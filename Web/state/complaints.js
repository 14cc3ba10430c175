import { machineCondition } from '../words/conditions.js'
import { some } from '../words/numbers.js'
import { reportCondition, verdictTones } from '../words/protection.js'
import { pageOf } from './address.js'
import { hasFault, hasOldKeys, isIsolated, nameOf, sortedMachines } from './machines.js'

/**
 * @typedef {object} Complaint one cause, shown as one banner
 * @property {Tone} tone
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
 * Everything that needs attention, the worst first.
 * @param {Cluster} cluster
 * @returns {Complaint[]}
 */
export function complaints(cluster) {
  const { protection, otherWarnings, warnings } = cluster.status ?? {}
  const notices = protection?.notices ?? []
  /** @type {Complaint[]} */
  const reported = protection
    ? causesOf([...protection.problems, ...notices]).map(([problem, effects]) => ({ ...complaintOf(problem, effects), ...linkOf(problem) }))
    : [{ tone: 'unknown', what: reportCondition(protection).word }]
  /** @type {Complaint[]} */
  const others = (otherWarnings ?? warnings ?? []).filter(what => !notices.some(notice => notice.message === what))
    .map(what => ({ tone: 'warning', what }))
  return [...aboutMachines(cluster), ...reported, ...others, ...aboutKeys(cluster)]
    .sort((a, b) => worstFirst.indexOf(a.tone) - worstFirst.indexOf(b.tone))
}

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
  const texts = effects.map(effect => effect.message.replace(/(?<=\.) [^]*/, ''))
  return { tone, what: message, effects: texts, why: remedy, vm: machines.length === 1 ? machines[0] : undefined, warningID: canAcknowledge ? id : undefined }
}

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
