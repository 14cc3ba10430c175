import { conditionText } from '../words/conditions.js'
import { h, together } from './element.js'

/**
 * A mark with a meaning.
 * @param {{ name: string, tone?: Tone, word?: string }} props word: for screen readers, where no word stands beside the mark
 */
export const Sign = ({ name, tone, word }) => together(
  h('svg.sign', { className: tone, 'aria-hidden': true }, h('use', { href: `#s-${name}` })),
  word && h('span.spoken', word))

/**
 * A mark that names a place.
 * @param {{ name: string }} props
 */
export const Icon = ({ name }) => h('svg.icon', { 'aria-hidden': true }, h('use', { href: `#i-${name}` }))

/**
 * How something is, as a mark alone.
 * @param {{ is: Condition }} props
 */
export const ConditionSign = ({ is }) => h(Sign, { name: is.sign, tone: is.tone, word: conditionText(is) })

/**
 * How something is: mark and word.
 * @param {{ is: Condition }} props
 */
export const ConditionText = ({ is }) => h('span.condition', h(Sign, { name: is.sign, tone: is.tone }), conditionText(is))
