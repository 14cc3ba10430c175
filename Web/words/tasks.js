import { bytes } from './numbers.js'
import { duration } from './times.js'

/**
 * The step, amount, rate and remaining time of a task. It is empty if the task reports no progress.
 * @param {Partial<ClusterTask>} task
 */
export const taskProgress = ({ step, completedBytes = 0, totalBytes, bytesPerSecond, remainingSeconds }) => [
  step,
  totalBytes && `${bytes(completedBytes)} of ${bytes(totalBytes)}`,
  bytesPerSecond === 0 ? 'no progress' : bytesPerSecond && `${bytes(bytesPerSecond)}/s`,
  remainingSeconds && `${duration(remainingSeconds * 1000)} left`,
].filter(Boolean).join(', ')
