import { bad, good, moving, stopped, unknown, warning } from './conditions.js'

/** @type {Record<ImportStatus['phase'], Condition>} */
const phases = {
  copying: moving('Copying'),
  ready: good('Ready for cutover'),
  'cutting-over': moving('Cutting over'),
  finishing: moving('Finishing'),
  canceling: moving('Canceling'),
  completed: good('Completed'),
  canceled: stopped('Canceled'),
  failed: bad('Failed'),
  'rolled-back': stopped('Rolled back'),
}

/**
 * The phase of an import. An import with an error is never shown as healthy.
 * @param {ImportStatus} status
 */
export function importCondition({ phase, problem }) {
  const condition = phases[phase] ?? unknown(phase)
  return problem && phase !== 'failed' ? warning(condition.word) : condition
}

/**
 * The address of a source VM, or the name of a source file.
 * @param {string} source
 */
export const sourceLabel = source => source.startsWith('/') ? source.slice(source.lastIndexOf('/') + 1) : source
