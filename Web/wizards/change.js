import { h, together } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { ConditionSign } from '../parts/sign.js'
import { route, useFollowed } from '../state/calls.js'
import { bad, good, moving } from '../words/conditions.js'
import { clock } from '../words/times.js'

/**
 * A change of the cluster while it goes on, and after.
 * @param {string | undefined} id
 * @returns {Followed<ClusterChange>}
 */
export const useChange = id => useFollowed(id && `${route('cluster', 'changes', id)}/events`, change => Boolean(change.outcome))

/**
 * Its steps as they were taken, and how it ended.
 * @param {{ change?: ClusterChange, problem?: string }} props
 */
export function ChangeProgress({ change, problem }) {
  if (!change) return h('p.quiet', linked(problem) ?? 'Request sent.')
  return together(
    h('ul.events', change.steps.map((step, index) => h('li', { key: index },
      h('time', clock(step.at)),
      h('span', h(ConditionSign, { is: index === change.steps.length - 1 && !change.outcome ? moving('In progress') : good('Done') })),
      h('span', step.text)))),
    change.outcome && h('p.verdict', { role: 'status' },
      h(ConditionSign, { is: change.outcome === 'done' ? good('Done') : bad('Failed') }),
      linked(change.message) ?? (change.outcome === 'done' ? 'Done' : 'Failed')))
}
