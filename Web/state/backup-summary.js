import { bad, good, moving, waiting, warning } from '../words/conditions.js'
import { counted } from '../words/numbers.js'

/**
 * The most serious fact about a backup plan.
 * @param {BackupPlanStatus} status
 * @returns {Condition}
 */
export function planSummary({ run, machines, repository, configurationProblem }) {
  const late = machines.filter(machine => machine.isLate).length
  const failed = machines.filter(machine => machine.problem).length
  if (repository?.findings) return bad('Repository check failed')
  if (late) return bad(`${counted(late, 'VM')} overdue`)
  if (failed) return bad(`${counted(failed, 'backup')} failed`)
  if (run?.problem || configurationProblem) return bad('Last run failed')
  if (machines.some(machine => machine.verificationProblem)) return bad('Verification failed')
  if (run && !run.endedAt) return moving('In progress')
  if (repository?.warnings.length) return warning('Repository warning')
  return run ? good('Backed up') : waiting('Not due yet')
}

/**
 * The VMs that no backup plan includes.
 * @param {string[]} names
 * @param {BackupPlanStatus[]} plans
 */
export function withoutPlan(names, plans) {
  const covered = new Set(plans.flatMap(plan => plan.machines.map(machine => machine.name)))
  return names.filter(name => !covered.has(name))
}
