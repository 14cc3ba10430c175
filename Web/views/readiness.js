import { h, together } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { route, useAnswer } from '../state/calls.js'
import { good, unknown, warning } from '../words/conditions.js'
import { readinessWarning } from '../words/policy.js'

const pollInterval = 5000

/**
 * The current result of the readiness check of a running VM.
 * @param {{ name: string, setting: string }} props
 */
export function ReadinessResult({ name, setting }) {
  const { answer, problem } = /** @type {Answer<ReadinessStatus>} */ (useAnswer(route('machines', name, 'readiness'), useNow(pollInterval)))
  if (problem) return together(h(ConditionText, { is: unknown('Unknown') }), h('p.small', linked(problem)))
  if (!answer) return h('p.quiet', 'Checking…')
  const isReady = answer.state === 'ready'
  return together(
    h(ConditionText, { is: isReady ? good('Ready') : warning('Not ready') }),
    h('p.small', h('bdi', answer.detail), ' ', !isReady && readinessWarning(setting)))
}
