import { startTimeOf } from './backups.js'
import { bad, good, waiting, warning } from './conditions.js'
import { clock, day } from './times.js'

/** @type {Record<Weekday, string>} */
export const weekdays = {
  monday: 'Monday', tuesday: 'Tuesday', wednesday: 'Wednesday', thursday: 'Thursday', friday: 'Friday', saturday: 'Saturday', sunday: 'Sunday',
}

const verdicts = { pending: waiting('No result yet'), passed: good('Passed'), failed: bad('Failed'), overdue: warning('Overdue') }

/** @param {RehearsalStatus} status */
export const rehearsalCondition = ({ verdict }) => verdicts[verdict]

/** @param {RehearsedVM} vm */
export const rehearsedCondition = ({ recoverySeconds }) => recoverySeconds === undefined ? bad('Not verified') : good('Verified')

/** @param {VMSelection} vms */
export const selectionText = ({ names, tag }) => tag ? `Replicas with the tag ${tag}` : names?.join(', ') || 'All replicas'

/** @param {RehearsalSchedule} schedule */
export const rehearsalScheduleText = ({ weekday, minute, timeZone }) =>
  `Every ${weekday ? weekdays[weekday] : 'day'} at ${startTimeOf({ minute })} (${timeZone})`

/** @param {RehearsalStatus} status */
export const nextRunText = ({ phase, nextAt, waitReason }) =>
  phase === 'cleanup' ? 'Removing the copies' : !nextAt ? 'In progress' : waitReason ? 'Waiting' : `${day(nextAt)}, ${clock(nextAt)}`
