import { h, together, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { quoted } from '../words/shell.js'
import { byteCountOf } from './add-backend-volume.js'
import { FormationProgress, isClusterName, useFormation } from './formation.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

/**
 * Creates a cluster of one node with a local volume.
 * @param {{ node: string }} props
 */
export function SingleServer({ node }) {
  const { work, goTo } = useStep()
  const { answer: host, problem: loadProblem } = /** @type {Answer<HostSetupStatus>} */ (useAnswer(work ? undefined : route('setup')))
  const [name, setName] = useState(node)
  const [typedPath, setPath] = useState(/** @type {string | undefined} */ (undefined))
  const [typedSize, setSize] = useState(/** @type {string | undefined} */ (undefined))
  const [refusal, setRefusal] = useState('')
  const formation = useFormation(work)
  const path = typedPath ?? host?.volumePath ?? ''
  const isDefaultPath = path.trim() === host?.volumePath
  // The proposed size applies only to the file system of the default path.
  const size = typedSize ?? (isDefaultPath && host?.volumeByteCount ? String(host.volumeByteCount / 2 ** 30) : '')
  const setUp = async () => {
    setRefusal('')
    const body = { cluster: name, path: isDefaultPath ? undefined : path.trim(), byteCount: byteCountOf(size) }
    const change = await order(`Setting up ${node}`, 'POST', route('setup', 'single-server'), body, { refused: setRefusal })
    if (change) goTo(2, change.id)
  }
  const options = [`--cluster ${quoted(name)}`, !isDefaultPath && `--volume ${quoted(path.trim())}`, size && `--size ${size}GiB`]
  const isDone = formation.value?.outcome === 'done'
  return h(Wizard, { title: 'Single server', note: node, cancel: pageOf(), steps: [
    {
      title: 'Name and storage', word: 'Set up single server', next: setUp,
      isReady: Boolean(host) && isClusterName(name) && path.trim().startsWith('/'),
      show: () => !host ? h('p.quiet', linked(loadProblem) ?? 'Loading…') : together(
        h('p', `Apus creates a volume for VM disks and images on ${node}. A single server has no failover, so back up its VMs.`),
        h('div.fields',
          h(TextField, { label: 'Cluster name', hint: 'Use lowercase letters, digits and hyphens. You cannot rename it.', value: name, set: setName }),
          h(TextField, { label: 'Volume path', hint: 'An empty directory, a new file, or an empty disk such as /dev/sdb.', value: path, set: setPath }),
          h(TextField, {
            label: 'Size', unit: 'GiB', value: size, set: setSize,
            hint: 'The default is half of the free space, or the whole disk. The volume can grow, but not shrink.',
          })),
        h(Problem, { text: refusal || (isDefaultPath && !size ? host.volumeProblem : undefined) }),
        h(ShellLine, { command: ['apus init', ...options].filter(Boolean).join(' ') })),
    },
    {
      title: 'Setting up', show: () => h(FormationProgress, formation),
      buttons: () => isDone ? together(h('span'), h('a.button', { href: pageOf() }, 'Close'),
        h('a.button.is-primary', { href: pageOf('create-machine') }, 'Create VM…')) : h(Close, { to: pageOf() }),
    },
  ] })
}
