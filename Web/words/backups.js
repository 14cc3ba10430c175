import { listed } from './numbers.js'
import { clock, dateOf, duration } from './times.js'

/**
 * 01:30
 * @param {{ minute: number }} schedule
 */
export const startTimeOf = ({ minute }) => [Math.floor(minute / 60), minute % 60].map(part => String(part).padStart(2, '0')).join(':')

/**
 * Every day, Every 4 h, Every 1 h 30 min.
 * @param {number | undefined} minutes
 */
export const intervalText = minutes => minutes ? `Every ${duration(minutes * 60_000)}` : 'Every day'

/**
 * Every day at 01:30, Every 4 h from 01:30.
 * @param {BackupPlan} plan
 */
export const scheduleOf = plan => `${intervalText(plan.intervalMinutes)} ${plan.intervalMinutes ? 'from' : 'at'} ${startTimeOf(plan)}`

/**
 * The retention periods, shortest first, each with its adjective.
 * @type {[keyof BackupPlan['keep'], string][]}
 */
export const retentionPeriods = [['hours', 'Hourly'], ['days', 'Daily'], ['weeks', 'Weekly'], ['months', 'Monthly'], ['years', 'Yearly']]

/**
 * 7 daily, 4 weekly and 12 monthly.
 * @param {BackupPlan} plan
 */
export const retentionOf = ({ keep, isAppendOnly }) => isAppendOnly ? 'Managed by the append-only server'
  : listed(retentionPeriods.filter(([period]) => keep[period]).map(([period, adjective]) => `${keep[period]} ${adjective.toLowerCase()}`))

/**
 * 22 March 2027, 01:30:12. It includes the year because backups are kept for years.
 * @param {KeptBackup} backup
 */
export const backupTime = ({ date }) => `${dateOf(date)}, ${clock(date)}`

/**
 * The abbreviated ID that restic shows and `apus backup restore` accepts.
 * @param {KeptBackup} backup
 */
export const shortID = ({ id }) => id.slice(0, 8)
