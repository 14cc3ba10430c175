import { h, together } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { recoveryCondition } from '../words/fault-tolerance.js'
import {
  impactCondition, protectionCondition, protectionDetails, protectionKinds, protectionLabels, protectionSummary,
} from '../words/protection.js'

/**
 * The failover, backup and replica of a VM.
 * @param {{ protection: VMProtection }} props
 */
export function ProtectionTable({ protection }) {
  const now = useNow()
  return h('table.protection', h('tbody', protectionKinds.map(kind => h('tr', { key: kind },
    h('th', { scope: 'row' }, protectionLabels[kind]),
    h('td', h(ConditionText, { is: protectionCondition(kind, protection[kind]) })),
    h('td', linked(protectionDetails(kind, protection[kind], now, protection.recovery?.outcome === 'continues'))))),
  protection.recovery && h('tr',
    h('th', { scope: 'row' }, 'Fault tolerance'),
    h('td', h(ConditionText, { is: recoveryCondition(protection.recovery) })),
    h('td', linked(protection.recovery.reason)))))
}

/**
 * The protection of a VM in a list, with the reasons in a tooltip.
 * @param {{ protection: VMProtection }} props
 */
export function ProtectionCell({ protection }) {
  const lines = protectionKinds.map(kind =>
    `${protectionLabels[kind]}: ${protection[kind].reason ?? protectionCondition(kind, protection[kind]).word}`)
  return h('span', { title: lines.join('\n') }, h(ConditionText, { is: protectionSummary(protection) }))
}

/**
 * The effect of the failure of a node or the witness.
 * @param {{ impact?: FailureImpact, isOnlyNode?: boolean }} props
 */
export const Impact = ({ impact, isOnlyNode }) => together(
  h('b', h(ConditionText, { is: impactCondition(impact, isOnlyNode) })), ' ', h('small.quiet.impact', impact?.summary))
