import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { ask } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { uplinkOptions, uplinkWarnings } from '../state/devices.js'
import { networkFormOf, networkOf, networkProblems } from '../state/network-form.js'
import { order } from '../state/orders.js'
import { Missing } from '../views/missing.js'
import { some } from '../words/numbers.js'
import { Problem, Wizard, reloadable } from './wizard.js'

const title = 'Network settings'
/** The value of the option for an uplink that is typed. No interface has this name. */
const otherUplink = '/'

/** Creates a VM network, or edits the one with the given name. */
export const NetworkEditor = reloadable(NetworkLoader)

/** @param {{ name?: string, reload: () => void }} props */
function NetworkLoader({ name, reload }) {
  const { answer: networks, problem } = /** @type {Answer<NetworkStatus[]>} */ (useAnswer(route('cluster', 'networks')))
  if (!networks) {
    const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
    return h(Wizard, { title: name ?? 'Create network', cancel: pageOf('networks'), steps: [{ title, isReady: false, show }] })
  }
  const original = networks.find(({ network }) => network.name === name)
  if (name && !original) return h(Missing, { what: 'network', name })
  return h(NetworkWizard, { original, reload, otherNames: networks.filter(other => other !== original).map(({ network }) => network.name) })
}

/** @param {{ original?: NetworkStatus, otherNames: string[], reload: () => void }} props */
function NetworkWizard({ original, otherNames, reload }) {
  const [form, setForm] = useState(networkFormOf(original?.network))
  const [problem, setProblem] = useState('')
  const network = networkOf(form)
  const problems = networkProblems(form, otherNames)
  /** @type {Answer<NodeDevices[]>} */
  const { answer: devices, problem: devicesProblem } = useAnswer(route('cluster', 'devices'))
  const [isOtherChosen, setOtherChosen] = useState(false)
  const uplinks = uplinkOptions(devices ?? [])
  const isOther = isOtherChosen || form.uplink !== '' && !uplinks.some(([name]) => name === form.uplink)
  const warnings = uplinkWarnings(network.uplink ?? '', devices ?? [])
  const save = async () => {
    setProblem('')
    if (warnings.length && network.uplink !== original?.network.uplink
      && await ask({ title: `Save the network with the uplink ${network.uplink}?`, text: warnings.join(' '), yes: 'Save anyway' }) === undefined) return
    return order(`Saving network ${network.name}`, 'POST', route('cluster', 'networks'), network,
      { revision: original ? original.revision : 'none', refused: setProblem, accepted: () => go(pageOf('networks')) })
  }
  /** @param {'name' | 'vlan' | 'note'} key @param {string} label @param {string} [hint] */
  const field = (key, label, hint) => h(TextField, {
    label, hint: problems[key] ?? hint, value: form[key], set: value => setForm({ ...form, [key]: value }),
    attributes: { autoFocus: key === 'name', 'aria-invalid': key in problems },
  })
  return h(Wizard, { title: original?.network.name ?? 'Create network', cancel: pageOf('networks'), steps: [{
    title, word: original ? 'Save' : 'Create network', next: save,
    isReady: network.name !== '' && Object.keys(problems).length === 0 && Boolean(devices ?? devicesProblem) && !(isOther && !network.uplink),
    show: () => together(
      h('div.fields',
        !original && field('name', 'Name'),
        h(ChoiceField, {
          label: 'Uplink', value: isOther ? otherUplink : form.uplink,
          hint: problems.uplink ?? devicesProblem ?? (devices ? 'The host interface that connects the VMs. All nodes need it.' : 'Loading…'),
          options: [['', 'None (local to each node)'], ...uplinks, [otherUplink, 'Other interface']],
          set: uplink => {
            setOtherChosen(uplink === otherUplink)
            setForm({ ...form, uplink: uplink === otherUplink ? '' : uplink })
          },
        }),
        isOther && h(TextField, {
          label: 'Interface name', value: form.uplink,
          set: uplink => {
            setOtherChosen(true)
            setForm({ ...form, uplink })
          },
        }),
        field('vlan', 'VLAN ID', 'Leave empty for untagged traffic. The switch ports of all nodes must carry the VLAN.'),
        field('note', 'Description')),
      h(CheckField, {
        label: 'Isolate VMs', hint: 'Blocks traffic between the VMs on this network.',
        isOn: form.isIsolated, set: isIsolated => setForm({ ...form, isIsolated }),
      }),
      h(WarningList, { warnings: [...warnings, ...original?.machines.length ? [`Changes apply immediately to ${some(original.machines)}.`] : []] }),
      h(Problem, { text: problem, reload: original && reload })),
  }] })
}
