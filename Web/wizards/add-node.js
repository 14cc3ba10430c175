import { h, together, useState } from '../parts/element.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { useCluster, useStore } from '../state/store.js'
import { ChangeProgress, useChange } from './change.js'
import { PriorValidation, isSettled, usePriorRun } from './prior-validation.js'
import { ServerWords } from './server-words.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

export function AddNode() {
  const cluster = useStore(state => state.session?.cluster)
  const obstacle = useCluster().status?.nodeAdditionProblem
  const { work, goTo } = useStep()
  const [words, setWords] = useState(/** @type {string[]} */ ([]))
  const [prior, setPrior] = useState(/** @type {import('./prior-validation.js').Prior} */ ({}))
  const validation = usePriorRun(prior)
  const { value: change, problem } = useChange(work)
  const add = async () => {
    const change = await order('Adding a node', 'POST', route('nodes'), { token: words[0], validation: { run: prior.run } })
    if (change) goTo(4, change.id)
  }
  return h(Wizard, {
    title: 'Add node', note: `Cluster ${cluster}`, cancel: pageOf('nodes'), steps: [
      { title: 'Select node', isReady: words.length === 1 && !obstacle, show: () => together(
        h(Problem, { text: obstacle }),
        h('p', 'Add a standalone node that has Apus installed. It needs the same networks and shared disks as the other nodes.'),
        h(ServerWords, { words, setWords, most: 1 })) },
      {
        title: 'Validation', isReady: isSettled(prior, validation.value),
        show: () => h(PriorValidation, { prior, setPrior, words, validation }),
      },
      { title: 'Confirmation', word: 'Add node', next: add, show: () => together(
        h('p', 'The node gets a vote and a certificate, and accepts VMs as soon as it is up. The other nodes are not interrupted.'),
        h('dl.facts', h('dt', 'Validation'), h('dd', validation.value?.sentence ?? 'Skipped')),
        h(ShellLine, { command: 'apus node add TOKEN' })) },
      { title: 'Adding node', show: () => h(ChangeProgress, { change, problem }), buttons: () => h(Close, {
        to: pageOf('nodes'), note: change?.outcome ? '' : 'You can leave this page. The task continues in the background.',
      }) },
    ],
  })
}
