import { isOperatorName } from '../words/names.js'
import { isNumberUpTo, ruleText, storedRule } from './firewall-rule.js'
import { typedTags } from './tags.js'

/** @typedef {import('./firewall-rule.js').RuleRow} RuleRow */
/** @typedef {{ name: string, description: string, priority: string, tags: string, rules: RuleRow[] }} RuleSetForm */
/** @typedef {{ inboundPolicy: string, outboundPolicy: string, ruleSets: string[], rules: RuleRow[] }} AdapterFirewallForm */
/** @typedef {{ adapter: string, direction: string, ipProtocol: string, source: string, destination: string, port: string, sourcePort: string, icmpType: string }} PacketForm */

/** @param {Partial<FirewallRuleSet>} ruleSet @returns {RuleSetForm} */
export const ruleSetFormOf = ({ name = '', description = '', priority = 100, tags = [], rules = [] }) =>
  ({ name, description, priority: String(priority), tags: tags.join(', '), rules: rules.map(storedRule) })

/** @param {RuleSetForm} form @returns {FirewallRuleSet} */
export const ruleSetOf = ({ name, description, priority, tags, rules }) => ({
  name: name.trim().toLowerCase(), description: description.trim() || undefined, priority: Number(priority), tags: typedTags(tags),
  rules: rules.map(ruleText),
})

/**
 * The invalid fields, apart from the rules.
 * @param {RuleSetForm} form
 * @param {string[]} otherNames
 * @returns {Partial<Record<keyof RuleSetForm, string>>}
 */
export function ruleSetProblems(form, otherNames) {
  const { name, tags = [] } = ruleSetOf(form)
  return {
    ...name && !isOperatorName(name) && { name: 'Use lowercase letters, digits and hyphens.' },
    ...otherNames.includes(name) && { name: 'A rule set with this name exists.' },
    ...!tags.every(isOperatorName) && { tags: 'Use letters, digits and hyphens in tags.' },
    ...!isNumberUpTo(form.priority, 1000) && { priority: 'Enter a number from 0 to 1000.' },
  }
}

/** @param {VMInterface} adapter @returns {AdapterFirewallForm} */
export const adapterFirewallFormOf = ({ inboundPolicy, outboundPolicy, ruleSets = [], rules = [] }) =>
  ({ inboundPolicy: inboundPolicy ?? '', outboundPolicy: outboundPolicy ?? '', ruleSets, rules: rules.map(storedRule) })

/**
 * The adapter with the settings of a form. Empty fields are omitted, because any setting enables the firewall.
 * @param {VMInterface} adapter
 * @param {AdapterFirewallForm} form
 * @returns {VMInterface}
 */
export function withFirewall(adapter, form) {
  const action = (/** @type {string} */ text) => text === 'accept' || text === 'drop' ? text : undefined
  const [ruleSets, rules] = [form.ruleSets, form.rules.map(ruleText)].map(list => list.length ? list : undefined)
  return { ...adapter, inboundPolicy: action(form.inboundPolicy), outboundPolicy: action(form.outboundPolicy), ruleSets, rules }
}

/** @param {PacketForm} form */
export const isICMP = ({ ipProtocol }) => ipProtocol === 'icmp'

/**
 * The request for a form; undefined while it is incomplete.
 * @param {PacketForm} form
 * @returns {FirewallTraceRequest | undefined}
 */
export function traceRequestOf(form) {
  const [source, destination] = [form.source.trim(), form.destination.trim()]
  const isIPv6 = source.includes(':')
  const isComplete = isICMP(form) ? !form.icmpType || isNumberUpTo(form.icmpType, 255)
    : isNumberUpTo(form.port, 65535) && (!form.sourcePort || isNumberUpTo(form.sourcePort, 65535))
  if (!source || !destination || !isComplete) return undefined
  const fields = isICMP(form) ? { ipProtocol: isIPv6 ? 58 : 1, icmpType: form.icmpType ? Number(form.icmpType) : isIPv6 ? 128 : 8 }
    : { ipProtocol: form.ipProtocol === 'tcp' ? 6 : 17, port: Number(form.port), sourcePort: form.sourcePort ? Number(form.sourcePort) : undefined }
  return { adapter: form.adapter, packet: { direction: form.direction === 'in' ? 'in' : 'out', source, destination, ...fields } }
}

/**
 * Where a rule is defined.
 * @param {FirewallEntry} entry
 */
export const originOf = ({ origin, ruleSet, position }) => ({
  builtIn: 'Built-in', ruleSet: position ? `Rule set ${ruleSet}, rule ${position}` : `Missing rule set ${ruleSet}`,
  adapter: `Adapter rule ${position}`, policy: 'Policy',
})[origin]
