import { good, moving, unknown, warning } from './conditions.js'
import { bytes } from './numbers.js'

/** @typedef {NonNullable<VMStatus['faultTolerance']>} Checkpoints */

/** @param {Checkpoints} status */
export const standbyCondition = ({ state, standby }) => ({
  starting: moving('Building a standby'),
  copying: moving(`Copying the memory to ${standby}`),
  synchronized: good(`Synchronized on ${standby}`),
  unprotected: warning('No standby'),
})[state]

/** @param {Checkpoints} status */
export function checkpointText({ checkpointBytes, intervalMilliseconds: interval, pauseMilliseconds: pause }) {
  if (checkpointBytes === undefined || interval === undefined || pause === undefined) return undefined
  return `${bytes(checkpointBytes)} after ${Math.round(interval)} ms, guest paused for ${Math.round(pause)} ms`
}

/**
 * What a failure of the VM's node would do to the guest.
 * @param {NonNullable<VMProtection['recovery']>} recovery
 */
export const recoveryCondition = ({ outcome }) =>
  ({ continues: good('Guest continues'), reboots: warning('Guest reboots'), unknown: unknown('Unknown') })[outcome]
