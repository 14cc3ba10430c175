import { h, together, useEffect, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { resumeSession } from '../state/session.js'
import { counted } from '../words/numbers.js'
import { ChangeProgress, useChange } from './change.js'
import { PriorValidation, isSettled, usePriorRun } from './prior-validation.js'
import { ServerWords } from './server-words.js'
import { WitnessOptions, isWitnessComplete } from './witness-options.js'
import { Close, ShellLine, Wizard, useStep } from './wizard.js'

/** @param {{ node: string }} props node: the one that is asked, and the first member */
export function CreateCluster({ node }) {
  const { work, goTo } = useStep()
  const [words, setWords] = useState(/** @type {string[]} */ ([]))
  const [prior, setPrior] = useState(/** @type {import('./prior-validation.js').Prior} */ ({}))
  const [name, setName] = useState('')
  const [witness, setWitness] = useState('auto')
  const { answer: disks = [] } = /** @type {Answer<SharedDiskStatus[]>} */ (useAnswer(route('disks')))
  const validation = usePriorRun(prior)
  const { value: change, problem } = useChange(work)
  const isFormed = change?.outcome === 'done'
  // The session learns the cluster's name, and the console follows the cluster from then on.
  useEffect(() => { if (isFormed) resumeSession() }, [isFormed])

  const form = async () => {
    const change = await order(`Creating cluster ${name}`, 'POST', route('cluster'), {
      name, tokens: words, nodes: [], witness, force: false, validation: { run: prior.run },
    })
    if (change) goTo(5, change.id)
  }
  return h(Wizard, {
    title: 'Create cluster', note: `First node: ${node}`, cancel: pageOf(), steps: [
      { title: 'Select nodes', show: () => together(
        h('p', `${node} is the first node. Add the other nodes of the cluster. You can add more nodes at any time.`),
        h(ServerWords, { words, setWords })) },
      {
        title: 'Validation', isReady: isSettled(prior, validation.value),
        show: () => h(PriorValidation, { prior, setPrior, words, validation }),
      },
      { title: 'Name and witness', isReady: /^[a-z0-9][a-z0-9-]*$/.test(name) && isWitnessComplete(witness), show: () => together(
        h('div.fields', h(TextField, { label: 'Name', hint: 'Use lowercase letters, digits and hyphens.', value: name, set: setName })),
        h('h3', 'Witness'),
        h('p.quiet', 'A witness adds one vote, which breaks the tie if an even number of nodes splits into equal halves.'),
        h(WitnessOptions, { witness, setWitness, disks })) },
      { title: 'Confirmation', word: 'Create cluster', next: form, show: () => together(
        h('dl.facts',
          h('dt', 'Name'), h('dd', name),
          h('dt', 'Nodes'), h('dd', node, words.length > 0 && ` and ${counted(words.length, 'other node')}`),
          h('dt', 'Witness'), h('dd', witness),
          h('dt', 'Validation'), h('dd', validation.value?.sentence ?? 'Skipped')),
        h(ShellLine, { command: `apus cluster create ${name}${words.map(() => ' --token TOKEN').join('')} --witness ${witness}` })) },
      { title: 'Creating cluster', show: () => h(ChangeProgress, { change, problem }), buttons: () => h(Close, {
        to: pageOf(), word: isFormed ? 'Open cluster' : 'Close',
        note: change?.outcome ? '' : 'If a step fails, all changes to the nodes are rolled back.',
      }) },
    ],
  })
}
