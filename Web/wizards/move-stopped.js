import { h, together, useState } from '../parts/element.js'
import { submitEach } from '../parts/question.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { some } from '../words/numbers.js'
import { NodeField } from './node-field.js'
import { Problem, ShellLine, Wizard } from './wizard.js'

/**
 * Moves stopped or saved VMs to another node.
 * @param {{ names: string[] }} props
 */
export function MoveStopped({ names }) {
  const [node, setNode] = useState('')
  const [problem, setProblem] = useState('')
  const back = names.length === 1 ? pageOf('machines', names[0]) : pageOf('machines')
  const move = () => {
    setProblem('')
    return submitEach(names, { refused: setProblem, accepted: () => go(back) }, (name, callbacks) =>
      order(`Moving ${name}`, 'POST', route('machines', name, 'move'), { node: node || undefined }, callbacks))
  }
  return h(Wizard, { title: some(names.map(vmLabel)), cancel: back, steps: [{
    title: 'Move to another node', word: 'Move', next: move, isReady: names.length > 0,
    show: () => together(
      h('p', 'A move does not start a VM. Its disks and its saved state stay on their volumes.'),
      h('div.fields', h(NodeField, { value: node, set: setNode })),
      names.length === 1 && h(ShellLine, { command: `apus vm move ${names[0]}${node && ` --to ${node}`}` }),
      h(Problem, { text: problem })),
  }] })
}
