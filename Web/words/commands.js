/**
 * CLI commands that error messages suggest, each with its equivalent in the web console. Only the command is matched, so the text
 * around it can change.
 * @type {[RegExp, string][]}
 */
const equivalents = [
  [/^stop \S+ --force$/, 'the "Power off" action'],
  [/^stop \S+$/, 'the "Shut down" action'],
  [/^start \S+$/, 'the "Start" action'],
  [/^move \S+$/, 'the "Move to node" action'],
  [/^resume \S+$/, 'the "Resume" action'],
  [/^(?:migrate|backup) \S+ --cancel$/, 'the "Cancel" button in the task list'],
  [/^(?:show|snapshot list) (\S+)$/, 'the page of $1'],
]

/**
 * The same for the commands and options of imports.
 * @type {[RegExp, string][]}
 */
const importEquivalents = [
  [/: apus import (?:list|(?:show|wait) [\w-]+)/g, ' the Imports page.'],
  [/: apus import cancel [\w-]+/g, ' the "Cancel import" action.'],
  [/: apus import host HOST/g, ' the "Import VMs" wizard.'],
  [/: apus vm virtio [\w-]+$/g, ': use the "Switch to virtio" action.'],
  [/ \(--warm\)/g, ''],
  [/ with --no-start/g, ' with `apus import cutover --no-start`'],
]

/** An `apus vm` command with its VM name and options, optionally after a colon or in backticks. */
const suggestion = /(?::? |^)`?apus vm ((?:snapshot )?[a-z-]+ [\w-]+(?: --[a-z-]+)*)`?/g

/**
 * Applies replacements in sequence.
 * @param {string} text
 * @param {[RegExp, string][]} replacements
 */
export const replaceEach = (text, replacements) => replacements.reduce((text, [pattern, value]) => text.replace(pattern, value), text)

/**
 * Replaces the CLI commands in a message from a node with their web console equivalents. Other commands are kept.
 * @param {string} text
 */
export const inConsole = text => replaceEach(text, importEquivalents).replace(suggestion, (match, command, offset) => {
  const found = equivalents.find(([pattern]) => pattern.test(command))
  if (!found) return match
  return (offset ? ' ' : '') + command.replace(found[0], found[1]) + (offset + match.length === text.length ? '.' : '')
})
