import { bad, good, moving, stopped, unknown, warning } from './conditions.js'
import { bandwidth, percent } from './numbers.js'
import { duration } from './times.js'

/** @type {Record<ReplicationRole, string>} */
const roles = { primary: 'Replicated to', replica: 'Replica from', superseded: 'Superseded by', test: 'Test copy from' }

/** @param {{ role: ReplicationRole, site: string, isLate?: boolean, isStale?: boolean }} replication */
export const roleText = ({ role, site, isLate, isStale }) => `${roles[role]} ${site}${isStale ? ' (stale)' : isLate ? ' (late)' : ''}`

/** @type {Record<ReplicationHealth, Condition>} */
const healths = {
  ok: good('OK'), syncing: moving('Syncing'), failing: warning('Failing'), late: bad('Late'), unknown: unknown('Unknown'),
  inactive: stopped('Inactive'),
}

/** @param {ReplicaStatus} status */
export const replicaCondition = ({ role, health, isStale }) =>
  isStale ? warning('Stale') : role === 'superseded' ? warning('Needs failback') : healths[health]

/** @param {{ isRestoring: boolean }} failover */
export const failoverCondition = ({ isRestoring }) => isRestoring ? bad('Failover incomplete') : warning('Failover not committed')

/** @param {number | undefined} seconds */
export const ageText = seconds => seconds === undefined ? '-' : seconds < 0.5 ? '0 s' : duration(Math.round(seconds) * 1000)

/**
 * The current step of a primary, if any.
 * @param {ReplicaStatus} status
 */
export const activityText = ({ progress }) =>
  progress?.activity && progress.activity + (progress.fraction === undefined ? '' : ` (${percent(progress.fraction)})`)

/** @param {ReplicationSettings} settings */
export const settingsText = ({ intervalSeconds, keepHours, bytesPerSecond, isApplicationConsistent }) => [
  `Every ${ageText(intervalSeconds)}`, keepHours ? `hourly points for ${keepHours} h` : 'no hourly points',
  ...bytesPerSecond ? [`up to ${bandwidth(bytesPerSecond)}`] : [], ...isApplicationConsistent ? ['hourly freeze'] : [],
].join(', ')

/** @param {Record<string, string>} [mappings] */
export const mappingText = (mappings = {}) => Object.entries(mappings).map(pair => pair.join('=')).sort().join(', ')
