import { inConsole } from './commands.js'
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

/**
 * The options of `apus vm import` and their fields in the wizard. Only the CLI has `--disk`.
 * @type {[RegExp, string][]}
 */
const fields = [
  [/: --memory \w+/g, ' in the "Memory" field.'],
  [/: --name \w+/g, ' in the "Name" field.'],
  [/To override: --(?:no-)?secure-boot/g, 'To override it, use the "Secure Boot" field.'],
  [/To override: --(?:no-)?tpm/g, 'To override it, use the "TPM" field.'],
  [/To override: --firmware \w+/g, 'To override it, use the "Firmware" field.'],
  [/ with --bridge\./g, ' in the network mapping.'],
  [/: --disk (\S+)/g, ' on the command line: apus vm import SOURCE --disk $1'],
  [/ \(--warm\)/g, ''],
  [/ with --no-start/g, ' with `apus import cutover NAME --no-start`'],
]

/**
 * Adapts a message of an import plan to the wizard.
 * @param {string} text
 */
export const inImportWizard = text => fields.reduce((text, [pattern, value]) => text.replace(pattern, value), inConsole(text))
