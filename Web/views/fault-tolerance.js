import { h, together } from '../parts/element.js'
import { ConditionText } from '../parts/sign.js'
import { checkpointText, standbyCondition } from '../words/fault-tolerance.js'

/**
 * The standby and the last checkpoint of a fault-tolerant VM that is running.
 * @param {{ machine: VMStatus }} props
 */
export function FaultTolerance({ machine: { faultTolerance: status } }) {
  if (!status) return null
  const checkpoint = checkpointText(status)
  return h('section',
    h('h2.subhead', 'Fault tolerance (experimental)'),
    h('dl.facts',
      h('dt', 'Standby'), h('dd', h(ConditionText, { is: standbyCondition(status) })),
      status.problem && together(h('dt', 'Problem'), h('dd', status.problem)),
      checkpoint && together(h('dt', 'Last checkpoint'), h('dd', checkpoint))))
}
