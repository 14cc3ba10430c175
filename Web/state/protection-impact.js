import { useEffect, useState } from '../parts/element.js'
import { call, reasonOf, route, useAnswer } from './calls.js'

const impactPath = route('cluster', 'backups', 'impact')

/** The check of a restore reads the repository, so it waits for a pause in typing. */
const typingPause = 500

/**
 * A failed check is a warning of its own, and does not block the change.
 * @param {Answer<{ warnings?: string[] }>} reply
 */
const warningsOf = ({ answer, problem }) =>
  problem ? [`Cannot check whether a VM loses its protection. ${problem}`] : answer && (answer.warnings ?? [])

/**
 * The protection that a change would end.
 * @param {ProtectionImpactRequest} change
 */
export const impactWarnings = change =>
  call('POST', impactPath, change).then(answer => ({ answer }), error => ({ problem: reasonOf(error) })).then(warningsOf)

/**
 * Like `impactWarnings`, for a form.
 * @param {ProtectionImpactRequest | undefined} change undefined sends no request
 */
export const useImpactWarnings = change => warningsOf(useAnswer(change && impactPath, undefined, change))

/**
 * The protection that a restore would not bring back. The result is undefined until the check for this name has finished.
 * @param {KeptBackup | undefined} backup
 * @param {string} name of the new VM; empty sends no request
 */
export function useRestoreWarnings(backup, name) {
  const [restoreAs, setRestoreAs] = useState(name)
  useEffect(() => {
    const timer = setTimeout(() => setRestoreAs(name), typingPause)
    return () => clearTimeout(timer)
  }, [name])
  const path = backup && restoreAs && route('cluster', 'backups', 'select')
  const warnings = warningsOf(useAnswer(path, undefined, { machine: backup?.machine, id: backup?.id, restoreAs }))
  return restoreAs === name ? warnings : undefined
}
