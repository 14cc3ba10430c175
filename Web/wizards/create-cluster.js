import { h, together, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { nodeOfToken, proposedWitness } from '../state/setup.js'
import { listed } from '../words/numbers.js'
import { sharedStorageStep } from './connect-san.js'
import { FormationProgress, isClusterName, useFormation } from './formation.js'
import { PriorValidation, isSettled, usePriorRun } from './prior-validation.js'
import { ServerWords } from './server-words.js'
import { WitnessOptions, isWitnessComplete, witnessName } from './witness-options.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

/** @param {{ node: string }} props node: the one that is asked, and the first member */
export function CreateCluster({ node }) {
  const { at, work, goTo } = useStep()
  const [words, setWords] = useState(/** @type {string[]} */ ([]))
  const [prior, setPrior] = useState(/** @type {import('./prior-validation.js').Prior} */ ({}))
  const [name, setName] = useState('')
  const [chosen, setWitness] = useState(/** @type {string | undefined} */ (undefined))
  const [refusal, setRefusal] = useState('')
  const { answer: disks = [] } = /** @type {Answer<SharedDiskStatus[]>} */ (useAnswer(route('disks'), at))
  const witness = chosen ?? (words.length > 0 && proposedWitness(disks) || 'auto')
  const validation = usePriorRun(prior)
  // A validation applies only to the nodes that it has tested.
  const selectNodes = (/** @type {string[]} */ tokens) => { setWords(tokens); setPrior({}) }
  const formation = useFormation(work)
  const outcome = formation.value?.outcome

  const form = async () => {
    setRefusal('')
    const change = await order(`Creating cluster ${name}`, 'POST', route('cluster'), {
      name, tokens: words, nodes: [], witness, force: false, validation: { run: prior.run },
    }, { refused: setRefusal })
    if (change) goTo(6, change.id)
  }
  return h(Wizard, {
    title: 'Create cluster', note: `First node: ${node}`, cancel: pageOf(), steps: [
      sharedStorageStep(node),
      { title: 'Select nodes', show: () => together(
        h('p', `${node} is the first node. Add the other nodes of the cluster. You can add more nodes at any time.`),
        h(ServerWords, { words, setWords: selectNodes })) },
      {
        title: 'Validation', isReady: isSettled(prior, validation.value),
        show: () => h(PriorValidation, { prior, setPrior, words, validation }),
      },
      { title: 'Name and witness', isReady: isClusterName(name) && isWitnessComplete(witness), show: () => together(
        h('div.fields', h(TextField, { label: 'Name', hint: 'Use lowercase letters, digits and hyphens.', value: name, set: setName })),
        h('h3', 'Witness'),
        h('p.quiet', 'A witness adds one vote, which breaks the tie if an even number of nodes splits into equal halves.'),
        h(WitnessOptions, { witness, setWitness, disks })) },
      { title: 'Confirmation', word: 'Create cluster', next: form, show: () => together(
        h('dl.facts',
          h('dt', 'Name'), h('dd', name),
          h('dt', 'Nodes'), h('dd', listed([node, ...words.map(token => nodeOfToken(token) ?? 'an unknown node')])),
          h('dt', 'Witness'), h('dd', witnessName(witness, disks)),
          h('dt', 'Validation'), h('dd', validation.value?.sentence ?? 'Skipped')),
        h(Problem, { text: refusal }),
        h(ShellLine, { command: `apus cluster create ${name}${words.map(() => ' --token TOKEN').join('')} --witness ${witness}` })) },
      {
        title: 'Creating cluster', show: () => h(FormationProgress, formation),
        buttons: () => outcome === 'done' ? together(h('span'), h('a.button', { href: pageOf() }, 'Open cluster'),
          h('a.button.is-primary', { href: pageOf('add-volume') }, 'Create volume…'))
          : outcome ? together(h('button.button', { onClick: () => goTo(name ? 4 : 1) }, 'Back'), h('a.button', { href: pageOf() }, 'Close'))
          : h(Close, { to: pageOf(), note: 'If a step fails, all changes to the nodes are rolled back.' }),
      },
    ],
  })
}
