import { bad, good, unknown, waiting, warning } from './conditions.js'
import { duration } from './times.js'

/** @typedef {'failover' | 'backup' | 'replica'} ProtectionKind */

/** @type {Record<ProtectionKind, string>} */
export const protectionLabels = { failover: 'Failover', backup: 'Backup', replica: 'Replica' }
export const protectionKinds = /** @type {ProtectionKind[]} */ (Object.keys(protectionLabels))

/** @type {Record<ProtectionVerdict, Tone>} */
export const verdictTones = { ok: 'good', unknown: 'unknown', warning: 'warning', critical: 'bad' }

/** @param {string} word @returns {Condition} */
const off = word => ({ sign: 'dash', tone: 'quiet', word })

/** @param {ProtectionReport | undefined} report @returns {Condition} */
export function reportCondition(report) {
  if (!report) return unknown('The protection of the VMs is unknown.')
  return { sign: verdictTones[report.verdict], tone: verdictTones[report.verdict], word: report.summary }
}

/**
 * The line of the top bar: the worst problem, and the server's summary, which the CLI also prints.
 * @param {ProtectionReport | undefined} report
 * @param {import('../state/complaints.js').Complaint[]} banners the worst first
 * @param {boolean} [isDelayed] whether the report is out of date
 * @returns {Condition}
 */
export function verdictOf(report, banners, isDelayed = false) {
  const condition = reportCondition(report)
  if (report && isDelayed) return unknown(`The cluster status is out of date. Last report: ${report.summary}`)
  const worst = banners[0]?.what.replace(/(?<=\.) [^]*/, '')
  return report && worst && !report.summary.includes(worst) ? { ...condition, word: `${worst} ${report.summary}` } : condition
}

const impacts = {
  ok: good('Failure tolerated'), unknown: unknown('Tolerance unknown'), warning: warning('Failover at risk'), critical: bad('Failure not tolerated'),
}

/** @param {FailureImpact | undefined} impact */
export const impactCondition = (impact, isOnlyNode = false) => isOnlyNode ? off('No failover') : impacts[impact?.verdict ?? 'unknown']

/**
 * One kind of protection of a VM.
 * @param {ProtectionKind} kind
 * @param {ProtectionStatus} status
 */
export function protectionCondition(kind, { state }) {
  if (state === 'unprotected') return kind === 'failover' ? bad('Not protected') : warning('At risk')
  return { protected: good('Protected'), pending: waiting('Pending'), unknown: unknown('Unknown'), off: off('Off') }[state]
}

/**
 * The failover destination or the age of the newest copy, and the reason for a missing protection.
 * @param {ProtectionKind} kind
 * @param {ProtectionStatus} status
 */
export const protectionDetails = (kind, { destination, newestAt, reason }, now = Date.now(), continues = false) => [
  destination && `${continues ? 'Continues' : 'Restarts'} on ${destination} if its node fails.`,
  newestAt && `The newest ${kind === 'backup' ? 'good backup' : 'recovery point'} is ${age(newestAt, now)} old.`,
  reason,
].filter(Boolean).join(' ')

/** @param {string} time @param {number} now */
const age = (time, now) => duration(Math.max(1, Math.round((now - Date.parse(time)) / 1000)) * 1000)

/**
 * The protection of a VM in one table cell: its worst problem, or the protections that work.
 * @param {VMProtection} vm
 */
export function protectionSummary(vm) {
  const kindsIn = (/** @type {ProtectionStatus['state']} */ state) => protectionKinds.filter(kind => vm[kind].state === state)
  const [lost] = kindsIn('unprotected')
  if (lost) return lost === 'failover' ? bad('No failover') : warning(`${protectionLabels[lost]} at risk`)
  if (vm.recovery?.outcome === 'reboots') return warning('No standby')
  if (kindsIn('unknown').length || vm.recovery?.outcome === 'unknown') return unknown('Unknown')
  const [pending] = kindsIn('pending')
  if (pending) return waiting(`${protectionLabels[pending]} pending`)
  const working = kindsIn('protected')
  if (working.length === protectionKinds.length) return good('Fully protected')
  return working.length ? good([protectionLabels[working[0]], ...working.slice(1)].join(', ')) : off('None')
}
