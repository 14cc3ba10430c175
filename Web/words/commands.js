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

/** An `apus vm` command with its VM name and options, optionally after a colon or in backticks. */
const suggestion = /(?::? |^)`?apus vm ((?:snapshot )?[a-z-]+ [\w-]+(?: --[a-z-]+)*)`?/g

/**
 * Replaces the CLI commands in a message from a node with their web console equivalents. Other commands are kept.
 * @param {string} text
 */
export const inConsole = text => text.replace(suggestion, (match, command, offset) => {
  const found = equivalents.find(([pattern]) => pattern.test(command))
  if (!found) return match
  return (offset ? ' ' : '') + command.replace(found[0], found[1]) + (offset + match.length === text.length ? '.' : '')
})
