// A firewall rule as a row of a table. The grammar and the checks follow `FirewallRule` of the server.
import { parseNetwork, withoutHostBits } from './ip-networks.js'

/**
 * @typedef {object} RuleRow the fields of a rule, as typed
 * @property {string} direction `in` or `out`
 * @property {string} action `accept` or `drop`
 * @property {string} protocol one of `protocols`, `number`, or empty for any
 * @property {string} protocolNumber applies if the protocol is `number`
 * @property {string} ports
 * @property {string} sourcePorts
 * @property {string} icmpType
 * @property {string} source
 * @property {string} destination
 * @property {string} comment
 */

/** The protocols that have a name, with their labels and numbers. */
export const protocols = Object.entries({ TCP: 6, UDP: 17, ICMP: 1, ICMPv6: 58, IGMP: 2, GRE: 47, ESP: 50, AH: 51, OSPF: 89, VRRP: 112, SCTP: 132 })
  .map(([label, number]) => ({ name: label.toLowerCase(), label, number }))

const listLimit = 64
const commentLimit = 200

/** @type {Record<string, keyof RuleRow>} */
const keywords = { port: 'ports', 'source-port': 'sourcePorts', type: 'icmpType', from: 'source', to: 'destination' }

/** @type {RuleRow} */
export const newRule = {
  direction: 'in', action: 'accept', protocol: 'tcp', protocolNumber: '', ports: '', sourcePorts: '', icmpType: '', source: '', destination: '',
  comment: '',
}

/** @param {RuleRow} row */
export const hasPorts = ({ protocol }) => protocol === 'tcp' || protocol === 'udp'

/** @param {RuleRow} row */
export const hasType = ({ protocol }) => protocol === 'icmp' || protocol === 'icmpv6'

/** @param {string} text @param {number} maximum */
export const isNumberUpTo = (text, maximum) => /^\d+$/.test(text.trim()) && Number(text) <= maximum

/**
 * The values of a list, which commas or spaces separate.
 * @param {string} text
 */
const valuesOf = text => text.replace(/\s*-\s*/g, '-').split(/[\s,]+/).filter(Boolean)

/**
 * Separates a rule from its comment.
 * @param {string} text
 */
export function splitComment(text) {
  const [rule, ...rest] = text.split('#')
  return { rule: rule.trim(), comment: rest.join('#').trim() }
}

/**
 * Parses the text of a rule. `ruleProblems` checks the values.
 * @param {string} text
 * @returns {RuleRow | undefined} undefined if the fields of a row cannot hold the text
 */
export function parseRule(text) {
  const { rule, comment } = splitComment(text)
  const [direction, action, ...words] = rule.toLowerCase().split(/\s+/)
  if (!['in', 'out'].includes(direction) || !['accept', 'drop'].includes(action)) return undefined
  const row = { ...newRule, direction, action, protocol: '', comment }
  if (words.length % 2) {
    const word = words.shift() ?? ''
    const named = protocols.find(({ name, number }) => word === name || word === String(number))
    if (!named && !/^\d+$/.test(word)) return undefined
    Object.assign(row, named ? { protocol: named.name } : { protocol: 'number', protocolNumber: word })
  }
  for (let index = 0; index < words.length; index += 2) {
    const [field, values] = [keywords[words[index]], valuesOf(words[index + 1])]
    if (!Object.hasOwn(keywords, words[index]) || row[field] || values.length === 0) return undefined
    row[field] = values.join(', ')
  }
  // A row would drop such a condition, and then match more than the text.
  return (row.ports || row.sourcePorts) && !hasPorts(row) || row.icmpType && !hasType(row) ? undefined : row
}

/**
 * The row without the fields that its protocol does not have.
 * @param {RuleRow} row
 * @returns {RuleRow}
 */
const effective = row => ({ ...row, ...!hasPorts(row) && { ports: '', sourcePorts: '' }, ...!hasType(row) && { icmpType: '' } })

/**
 * The protocol as a rule names it; empty for any.
 * @param {RuleRow} row
 */
const protocolOf = ({ protocol, protocolNumber }) => protocol === 'number' ? protocolNumber.trim() : protocol

/**
 * The text of a row that has no problems.
 * @param {RuleRow} typed
 */
export function ruleText(typed) {
  const row = effective(typed)
  const conditions = Object.entries(keywords).map(([keyword, field]) => row[field].trim() && `${keyword} ${valuesOf(row[field]).join(',')}`)
  return [row.direction, row.action, protocolOf(row), ...conditions, row.comment.trim() && `# ${row.comment.trim()}`].filter(Boolean).join(' ')
}

/** @param {string} text @param {(value: string) => string | undefined} check */
function listProblem(text, check) {
  const values = valuesOf(text)
  if (text.trim() && values.length === 0) return 'Enter a value, or clear the field.'
  return values.length > listLimit ? `A list can have at most ${listLimit} values. Use several rules.` : values.map(check).find(Boolean)
}

/** @param {string} text */
function portProblem(text) {
  const [first, last = first, ...more] = text.split('-')
  const isValid = isNumberUpTo(first, 65535) && isNumberUpTo(last, 65535) && Number(first) <= Number(last) && more.length === 0
  return isValid ? undefined : `"${text}" is not a port from 0 to 65535, or an ascending range such as 8000-8099.`
}

/** @param {string} text */
function networkProblem(text) {
  const network = parseNetwork(text)
  if (!network) return `"${text}" is not an IP address or a network, such as 192.0.2.10 or 192.0.2.0/24.`
  const corrected = withoutHostBits(network)
  return corrected && `Use ${text.split('/')[0]} for one address, or ${corrected} for its network.`
}

/**
 * The invalid fields of a row, each with its message.
 * @param {RuleRow} typed
 * @returns {Partial<RuleRow>}
 */
export function ruleProblems(typed) {
  const { protocol, protocolNumber, ports, sourcePorts, icmpType, source, destination, comment } = effective(typed)
  const families = (/** @type {string} */ text) => new Set(valuesOf(text).flatMap(value => parseNetwork(value)?.isIPv6 ?? []))
  const both = families(`${source} ${destination}`)
  const mixed = both.size > 1 ? 'Use separate rules for IPv4 and IPv6 addresses.' : undefined
  const number = protocol === 'number' ? Number(protocolNumber) : protocols.find(({ name }) => name === protocol)?.number
  const isWrongICMP = !mixed && (number === 1 && both.has(true) || number === 58 && both.has(false))
  const isSourceMixed = families(source).size > 1
  return Object.fromEntries(Object.entries({
    protocol: isWrongICMP && 'Use ICMP with IPv4 addresses, and ICMPv6 with IPv6 addresses.',
    protocolNumber: protocol === 'number' && !isNumberUpTo(protocolNumber, 255) && 'Enter a number from 0 to 255.',
    ports: listProblem(ports, portProblem),
    icmpType: icmpType.trim() && !isNumberUpTo(icmpType, 255) && 'Enter a number from 0 to 255.',
    source: listProblem(source, networkProblem) ?? (isSourceMixed && mixed),
    sourcePorts: listProblem(sourcePorts, portProblem),
    destination: listProblem(destination, networkProblem) ?? (!isSourceMixed && mixed),
    comment: [...comment.trim()].length > commentLimit ? `Use at most ${commentLimit} characters.`
      : /[\p{Cc}\p{Zl}\p{Zp}]/u.test(comment.trim()) && 'Use one line without tabs.',
  }).filter(([, message]) => message))
}

/**
 * An edit replaces its row, so a keystroke checks one rule instead of up to 2,000.
 * @type {WeakMap<RuleRow, boolean>}
 */
const validity = new WeakMap()

/** @param {RuleRow} row */
export function isValidRule(row) {
  const isValid = validity.get(row) ?? Object.keys(ruleProblems(row)).length === 0
  validity.set(row, isValid)
  return isValid
}

/**
 * Parses one rule per line, and skips empty lines and comment lines.
 * @param {string} text
 * @returns {{ rows: RuleRow[], problem?: string }}
 */
export function parseRules(text) {
  const lines = text.split('\n').map((line, index) => ({ line: line.trim(), number: index + 1 })).filter(({ line }) => splitComment(line).rule)
  const invalid = lines.find(({ line }) => !parseRule(line))
  return {
    rows: lines.flatMap(({ line }) => parseRule(line) ?? []),
    problem: invalid && `Line ${invalid.number} is not a valid rule: ${invalid.line}`,
  }
}

/**
 * The row of a stored rule. The node serves this console, so both have the same grammar.
 * @param {string} text
 */
export function storedRule(text) {
  const row = parseRule(text)
  if (!row) throw new Error(`The console cannot read the firewall rule "${text}". Reload the page.`)
  return row
}

/**
 * The CSV columns of a rule.
 * @param {RuleRow} row
 */
export const ruleRecord = row => ({
  Direction: row.direction, Action: row.action, Protocol: protocolOf(row), Ports: row.ports, 'ICMP type': row.icmpType, Source: row.source,
  'Source ports': row.sourcePorts, Destination: row.destination, Comment: row.comment,
})
