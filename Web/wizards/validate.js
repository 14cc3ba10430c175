import { h, together, useState } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { TestBoard } from '../parts/tests.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { categoryOf } from '../words/validation.js'
import { Confirmation, SelectServers, TestingOptions } from './validation-choice.js'
import { ValidationProgress, ValidationVerdict, useValidation } from './validation-run.js'
import { Wizard, useStep } from './wizard.js'

/** @typedef {import('./validation-choice.js').Choice} Choice */

export function Validate() {
  const { work, goTo } = useStep()
  const [choice, setChoice] = useState(/** @type {Choice} */ ({ left: new Set(), words: [], writesToDisks: true }))
  const { answer: offer, problem } = /** @type {Answer<ValidationOffer>} */ (useAnswer(route('validations', 'offer')))
  const { value: run, problem: runProblem } = useValidation(work)
  const hasEnded = run?.phase === 'ended'

  const nodes = offer?.nodes.filter(node => !choice.left.has(node)) ?? []
  const tests = offer?.tests.filter(test => choice.chosen?.has(categoryOf(test)) ?? true) ?? []
  const choose = (/** @type {Partial<Choice>} */ part) => setChoice({ ...choice, ...part })
  /** @param {Component<{ offer: ValidationOffer, choice: Choice, choose: typeof choose }>} page */
  const offered = page => () =>
    offer ? h(page, { offer, choice, choose }) : h('p.quiet', linked(problem) ?? 'Loading the available tests…')

  const begin = async () => {
    const run = await order('Starting the validation', 'POST', route('validations'), {
      nodes: choice.left.size ? nodes : [], tokens: choice.words, tests: choice.chosen ? [...choice.chosen] : [],
      skip: [], shares: [], disks: [], allEmptyDisks: choice.writesToDisks, allPairs: choice.allPairs || undefined,
    })
    if (run) goTo(5, run.id)
  }

  const end = () => order('Canceling the validation', 'DELETE', route('validations', work ?? ''))

  return h(Wizard, {
    title: 'Validate configuration', cancel: pageOf(), steps: [
      { title: 'Before you begin', show: BeforeYouBegin },
      { title: 'Select nodes', isReady: nodes.length > 0, show: offered(SelectServers) },
      { title: 'Testing options', isReady: tests.length > 0, show: offered(TestingOptions) },
      { title: 'Confirmation', isReady: Boolean(offer), word: 'Start validation', next: begin, show: offered(Confirmation) },
      {
        title: 'Testing', show: () => h(ValidationProgress, { run, problem: runProblem }),
        buttons: () => together(
          h('span.quiet', !hasEnded && 'You can leave this page. The validation continues in the background.'),
          h('button.button', { disabled: hasEnded, onClick: end }, 'Cancel validation'),
          h('button.button.is-primary', { disabled: !hasEnded, onClick: () => goTo(6, work) }, 'Next')),
      },
      {
        title: 'Summary',
        show: () => run && together(h(ValidationVerdict, { run }), h('h3', 'All tests'), h(TestBoard, { tests: run.tests })),
        buttons: () => together(
          h('a.button', { href: pageOf('reports') }, 'All reports'),
          h('a.button', { href: pageOf() }, 'Finish'),
          run?.report && h('a.button.is-primary', { href: pageOf('reports', work ?? '') }, 'View report')),
      },
    ],
  })
}

const BeforeYouBegin = () => together(
  h('p', 'Validation checks that these nodes can run a cluster. It tests their hardware, network connectivity, ',
    'shared storage and system configuration, and takes a few minutes.'),
  h('ul.plain',
    h('li', 'VMs keep running.'),
    h('li', 'Most tests are read-only. Any side effects are listed before you start.'),
    h('li', 'Tests write only to the disks that you select.'),
    h('li', 'You can cancel at any time. Changes that the tests made on the nodes are cleaned up.')))
