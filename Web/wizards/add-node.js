import { h, together, useState } from '../parts/element.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { nodeOfToken, proposedWitness } from '../state/setup.js'
import { useCluster } from '../state/store.js'
import { Steps } from '../views/first-steps.js'
import { quoted } from '../words/shell.js'
import { ChangeProgress, useChange } from './change.js'
import { PriorValidation, isSettled, usePriorRun } from './prior-validation.js'
import { ServerWords } from './server-words.js'
import { WitnessOptions, isWitnessComplete } from './witness-options.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

export function AddNode() {
  const cluster = useCluster()
  const { status } = cluster
  const obstacle = status?.nodeAdditionProblem
  const { work, goTo } = useStep()
  const [words, setWords] = useState(/** @type {string[]} */ ([]))
  const [prior, setPrior] = useState(/** @type {import('./prior-validation.js').Prior} */ ({}))
  const [chosen, setWitness] = useState(/** @type {string | undefined} */ (undefined))
  const [refusal, setRefusal] = useState('')
  const validation = usePriorRun(prior)
  // A validation applies only to the nodes that it has tested.
  const selectNodes = (/** @type {string[]} */ tokens) => { setWords(tokens); setPrior({}) }
  const { value: change, problem } = useChange(work)
  const name = nodeOfToken(words[0] ?? '') ?? 'the node'
  const disks = [...cluster.disks.values()]
  const choice = status?.witness ? 'none' : chosen ?? proposedWitness(disks) ?? 'none'
  const witness = choice === 'none' ? undefined : choice
  const add = async () => {
    setRefusal('')
    const body = { token: words[0], validation: { run: prior.run }, witness }
    const change = await order(`Adding ${name}`, 'POST', route('nodes'), body, { refused: setRefusal })
    if (change) goTo(4, change.id)
  }
  return h(Wizard, {
    title: 'Add node', note: status && `Cluster ${status.cluster}`, cancel: pageOf('nodes'), steps: [
      { title: 'Select node', isReady: words.length === 1 && !obstacle, show: () => obstacle ? h(Obstacle, { cluster, obstacle }) : together(
        h('p', 'Add a standalone node that has Apus installed. It needs the same networks and shared disks as the other nodes.'),
        h(ServerWords, { words, setWords: selectNodes, most: 1 })) },
      {
        title: 'Validation', isReady: isSettled(prior, validation.value),
        show: () => h(PriorValidation, { prior, setPrior, words, validation }),
      },
      { title: 'Confirmation', word: 'Add node', next: add, isReady: isWitnessComplete(choice), show: () => together(
        h('p', 'The node gets a vote and a certificate, and accepts VMs as soon as it is up. The other nodes are not interrupted.'),
        h('dl.facts', h('dt', 'Node'), h('dd', name), h('dt', 'Validation'), h('dd', validation.value?.sentence ?? 'Skipped')),
        !status?.witness && together(
          h('h3', 'Witness'),
          h('p.quiet', 'The cluster has no witness. A witness adds one vote, so that half of the nodes can continue if the others fail.'),
          h(WitnessOptions, { witness: choice, setWitness, disks, isExplicit: true })),
        h(Problem, { text: refusal }),
        h(ShellLine, { command: `apus node add TOKEN${witness ? ` --witness ${quoted(witness)}` : ''}` })) },
      { title: 'Adding node', show: () => together(
        h(ChangeProgress, { change, problem }),
        change?.outcome === 'failed' && cluster.nodes.has(change.subject) && !status?.witness
          && h('p.after', h('a.button', { href: pageOf('quorum') }, 'Configure quorum and witness…'))), buttons: () => h(Close, {
        to: pageOf('nodes'), note: change?.outcome ? '' : 'You can leave this page. The task continues in the background.',
      }) },
    ],
  })
}

/**
 * A local volume prevents the addition of a node. This lists the steps that replace it.
 * @param {{ cluster: Cluster, obstacle: string }} props
 */
function Obstacle({ cluster, obstacle }) {
  const volumes = volumesOf(cluster)
  const local = volumes.find(volume => volume.disk.backend?.kind === 'local')
  if (!local) return h(Problem, { text: obstacle })
  const hasShared = volumes.some(volume => volume.disk.backend?.kind !== 'local')
  return together(
    h(Problem, { text: `You cannot add a node yet, because the volume ${local.label} is on a disk that only this host can access.` }),
    h('h3', 'Move to shared storage first'),
    h(Steps, { done: !hasShared ? 0 : local.disk.extents.length ? 1 : 2, steps: [
      { title: 'Create a shared volume', note: 'Use a LUN of a SAN, Ceph, or an NFS share.', word: 'Create volume…', to: pageOf('add-volume') },
      { title: `Drain ${local.label}`, note: 'VMs keep running while their disks move.', word: 'Drain volume…', to: pageOf('storage', local.label, 'drain') },
      { title: `Remove ${local.label}`, note: 'Select Remove on the page of the volume.', word: 'Open volume', to: pageOf('storage', local.label) },
    ] }))
}
