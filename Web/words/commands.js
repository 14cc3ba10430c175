import { commandActions, shellOnly } from './command-actions.js'

/** A command in backticks, or one that follows a colon or "run" and ends with its clause. */
const commandPattern = new RegExp('`(apus [^`]+)`|(?<=^|[:;&(] ?|[Rr]un |^ +)(apus [a-z](?:"[^"\\n]*"|.)*?)'
  + '(?=[.,;:](?: |$)|[)`]| (?:[(&|<>#]|or |and |on [a-z]|to )| {2}|$)', 'gm')

/**
 * Finds the CLI commands in a message.
 * @param {string} text
 */
export const commandsIn = text => [...text.matchAll(commandPattern)].map(({ 0: match, 1: quoted, 2: bare, index = 0 }) =>
  ({ command: quoted ?? bare, isQuoted: quoted !== undefined, start: index, end: index + match.length }))

/**
 * @typedef {object} Remedy the equivalent of a command in the web console
 * @property {string} label
 * @property {string} [to] absent if the command is for another cluster or host
 * @property {boolean} isView whether it only opens a page
 */

const patterns = commandActions.map(([pattern]) => new RegExp(`^${pattern.replace(' *', ' (\\S+)')}(?: |$)`))

/**
 * Returns the equivalent of a command, if it has one.
 * @param {string} command
 * @param {string} [vm] replaces the placeholder of a VM name
 * @returns {Remedy | undefined}
 */
export function remedyFor(command, vm) {
  const words = command.replace(/^apus /, '')
  if (shellOnly.some(([pattern]) => pattern.test(words))) return undefined
  const index = patterns.findIndex(pattern => pattern.test(words))
  if (index < 0) return undefined
  const [, label, page, kind] = commandActions[index]
  const given = patterns[index].exec(words)?.[1] ?? ''
  const name = /^([A-Z]+|-.*)$/.test(given) ? words.startsWith('vm ') && vm : given
  // Without a name, the user selects the object in its list.
  const path = name || !page.includes('*') ? page.replace('*', encodeURIComponent(name || '')) : words.startsWith('vm ') ? 'machines' : page.split('/')[0]
  return { label: label === '*' ? name || (page.startsWith('storage') ? 'Storage' : 'VMs') : label, to: `#/${path}`, isView: kind === 'view' }
}

/** A clause that sends the user to another cluster or host, whose pages this console cannot link. */
const elsewhere = /\bthere\b|\b(other|that) site\b|\bat site\b|\bon (the new node|a node of)/

/**
 * Splits a message into text and the equivalents of its commands. Other commands stay in the text.
 * @param {string} message
 * @param {string} [vm] the VM that the message is about
 * @returns {(string | Remedy)[]}
 */
export function withRemedies(message, vm) {
  /** @type {(string | Remedy)[]} */
  const parts = []
  let at = 0
  for (const { command, isQuoted, start, end } of commandsIn(message)) {
    const remedy = remedyFor(command, vm)
    if (!remedy) continue
    const clause = message.slice(0, start).replace(/^[^]*[.,;] /, '') + message.slice(end).replace(/[.,;][^]*/, '')
    const verb = remedy.isView ? 'open' : 'use'
    const before = message.slice(at, start).replace(/\b([Rr])un(?: this)?( there| on it)?:? $/, (_, first, place = '') =>
      `${first === 'R' ? verb[0].toUpperCase() + verb.slice(1) : verb}${place && ` this${place}:`} `)
    parts.push(before.replace(/\b(with|[Ss]ee|[Cc]heck|from|of|use): $/, '$1 ').replace(/&& $/, 'and then '))
    parts.push(elsewhere.test(clause) ? { ...remedy, to: undefined } : remedy)
    if (!isQuoted && end === message.length) parts.push('.')
    at = end
  }
  return [...parts, message.slice(at)].filter(Boolean)
}

/**
 * The label of a remedy within a sentence.
 * @param {Remedy} remedy
 */
export const inSentence = ({ label }) => label.replace(/…$/, '')

/**
 * A message for a place without links: it names the equivalents of its commands.
 * @param {string} message
 */
export const inConsole = message => withRemedies(message).map(part => typeof part === 'string' ? part : `"${inSentence(part)}"`).join('')
