import { h, together, useState } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { pageOf } from '../state/address.js'
import { reasonOf, route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { counted, listed } from '../words/numbers.js'
import { moment } from '../words/times.js'
import { ChangeProgress, useChange } from './change.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

/** @typedef {{ text: string, cluster: string, madeAt: string, nodes: string[], machines: number }} Backup */

/**
 * What a file says of the cluster that it was made of.
 * @param {string} text
 * @returns {Backup}
 */
function read(text) {
  const { format, madeAt, configuration } = JSON.parse(text)
  if (format !== 'apus-cluster-backup') throw new Error('other')
  const nodes = configuration.nodes.map((/** @type {{ name: string }} */ { name }) => name)
  return { text, cluster: configuration.cluster.name, madeAt, nodes, machines: configuration.machines.length }
}

/** Brings what a former cluster had into this one. */
export function Restore() {
  const { work, goTo } = useStep()
  const [backup, setBackup] = useState(/** @type {Backup | undefined} */ (undefined))
  const [problem, setProblem] = useState('')
  const [isOff, setOff] = useState(false)
  const [starts, setStarts] = useState(false)
  const { value: change, problem: silence } = useChange(work)
  const open = async (/** @type {File | undefined} */ file) => {
    setBackup(undefined)
    setProblem('')
    if (!file) return
    try {
      setBackup(read(await file.text()))
    } catch (error) {
      setProblem(error instanceof DOMException ? reasonOf(error) : `${file.name} is not a cluster configuration backup, or the file is incomplete.`)
    }
  }
  const restore = async () => {
    if (!backup) return
    const body = { backup: backup.text, formerNodesAreOff: isOff, start: starts || undefined }
    const change = await order(`Restoring cluster ${backup.cluster}`, 'POST', route('cluster', 'restore'), body, { refused: setProblem })
    if (change) goTo(2, change.id)
  }
  return h(Wizard, { title: 'Restore configuration', note: backup?.cluster, cancel: pageOf('maintenance'), steps: [
    {
      title: 'Backup', word: 'Restore', next: restore, isReady: Boolean(backup) && isOff,
      show: () => together(
        h('p', 'Existing configuration is kept. A VM is restored only if its volumes confirm that the disks still belong to it.'),
        h('p', h('input', { type: 'file', accept: '.json', 'aria-label': 'File', onChange: event => open(event.target.files?.[0]) })),
        backup && together(
          h('p', `Backup of the cluster ${backup.cluster}, created ${moment(backup.madeAt)}, with ${counted(backup.machines, 'VM')}.`),
          h(CheckField, {
            label: `All nodes of that cluster are permanently powered off or erased: ${listed(backup.nodes)}.`, isOn: isOff, set: setOff,
            hint: 'Two clusters that use the same disks corrupt the data.',
          }),
          h(CheckField, { label: 'Start the VMs that were running at the time of the backup', isOn: starts, set: setStarts }),
          h(ShellLine, { command: `apus cluster restore FILE${starts ? ' --start' : ''}` })),
        h(Problem, { text: problem })),
    },
    {
      title: 'Restoring', show: () => h(ChangeProgress, { change, problem: silence }),
      buttons: () => h(Close, { to: pageOf('machines'), word: 'Show VMs' }),
    },
  ] })
}
