import { h, together } from '../parts/element.js'
import { Option } from '../parts/fields.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { ValidationProgress, ValidationVerdict, useValidation } from './validation-run.js'

/** A report of all tests that is no older than this stands for a new one. */
const secondsOfTrust = 86400

/** @typedef {{ run?: string, isSkipped?: boolean }} Prior the validation before nodes become members */

/** @param {{ prior: Prior, setPrior: (prior: Prior) => void, words: string[], validation: ReturnType<typeof usePriorRun> }} props */
export function PriorValidation({ prior, setPrior, words, validation: { value: run, problem } }) {
  /** @param {number} [unlessWithinSeconds] reuses a report that is not older */
  const begin = async unlessWithinSeconds => {
    const started = await order('Starting the validation', 'POST', route('validations'), {
      nodes: [], tokens: words, tests: [], skip: [], shares: [], disks: [], allEmptyDisks: true, unlessWithinSeconds,
    })
    if (started) setPrior({ run: started.id })
  }
  if (run?.phase === 'ended') return h(ValidationVerdict, { run }, h('p.row',
    // Leaving the page would discard the input of the wizard.
    run.report && h('a.button', { href: pageOf('reports', run.id), target: '_blank' }, 'Open full report in a new tab'),
    h('button.button', { onClick: () => begin() }, 'Validate again')))
  if (prior.run) return h(ValidationProgress, { run, problem })
  return together(
    h('p', 'Validation checks that the nodes can run a cluster together. ',
      'The tests write to empty disks and then restore their contents.'),
    h(Option, {
      name: 'prior', isChosen: !prior.isSkipped, choose: () => setPrior({}),
      note: 'This takes a few minutes. If these nodes were validated in the last 24 hours, that report is used instead.',
    }, 'Validate now (recommended)'),
    h(Option, {
      name: 'prior', isChosen: Boolean(prior.isSkipped), choose: () => setPrior({ isSkipped: true }),
      note: 'The event log records that validation was skipped.',
    }, 'Skip validation'),
    !prior.isSkipped && h('p.after', h('button.button', { onClick: () => begin(secondsOfTrust) }, 'Start validation')))
}

/** @param {Prior} prior */
export const usePriorRun = prior => useValidation(prior.run)

/**
 * Whether the wizard may go on.
 * @param {Prior} prior
 * @param {ValidationStatus | undefined} run
 */
export const isSettled = (prior, run) => Boolean(prior.isSkipped) || run?.phase === 'ended'
