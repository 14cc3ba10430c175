import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { entryText, identityText, selects } from '../state/passthrough.js'
import { Missing } from '../views/missing.js'
import { useDeviceMappings } from '../views/passthrough.js'
import { isOperatorName } from '../words/names.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** Creates a device mapping, or edits the one with the given name. */
export const DeviceMappingEditor = reloadable(Loader)

/** @param {{ name?: string, reload: () => void }} props */
function Loader({ name, reload }) {
  const { answer: all, problem } = useDeviceMappings()
  if (!all) {
    const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
    return h(Wizard, { title: name ?? 'Create device mapping', cancel: pageOf('devices'), steps: [{ title: 'Device mapping', isReady: false, show }] })
  }
  const original = all.find(({ mapping }) => mapping.name === name)
  if (name && !original) return h(Missing, { what: 'device mapping', name })
  return h(MappingWizard, { original, reload, others: all.filter(other => other !== original).map(({ mapping }) => mapping) })
}

/** @param {{ original?: DeviceMappingStatus, others: DeviceMapping[], reload: () => void }} props */
function MappingWizard({ original, others, reload }) {
  const [mapping, setMapping] = useState(original?.mapping ?? /** @type {DeviceMapping} */ ({ name: '', kind: 'pci', entries: [] }))
  const [problem, setProblem] = useState('')
  const set = (/** @type {Partial<DeviceMapping>} */ part) => setMapping({ ...mapping, ...part })
  const { name, kind, entries } = mapping
  const nameProblem = others.some(other => other.name === name) ? 'This name is already in use.'
    : name && !isOperatorName(name) ? 'Use letters, digits and hyphens.' : undefined
  const save = () => {
    setProblem('')
    return order(`Saving device mapping ${name}`, 'POST', route('cluster', 'device-mappings'), mapping,
      { revision: original ? original.revision : 'none', refused: setProblem, accepted: () => go(pageOf('devices', name)) })
  }
  return h(Wizard, { title: original ? name : 'Create device mapping', cancel: pageOf('devices'), steps: [{
    title: 'Device mapping', word: original ? 'Save' : 'Create device mapping', next: save, isReady: name !== '' && !nameProblem,
    show: () => together(
      h('div.fields',
        !original && h(TextField, {
          label: 'Name', hint: nameProblem, value: name, set: name => set({ name: name.toLowerCase() }),
          attributes: { autoFocus: true, 'aria-invalid': nameProblem !== undefined },
        }),
        !original && h(ChoiceField, {
          label: 'Type', value: kind, options: [['pci', 'PCI'], ['usb', 'USB']], set: kind => set({ kind: kind === 'usb' ? kind : 'pci', entries: [] }),
        }),
        h(TextField, { label: 'Description', value: mapping.description ?? '', set: text => set({ description: text || undefined }) })),
      h(CheckField, {
        label: 'Require power fencing before a failover', hint: 'Storage adapters always require it.',
        isOn: mapping.needsPowerFencing === true, set: needsPowerFencing => set({ needsPowerFencing }),
      }),
      h(CheckField, {
        label: 'Allow replicated VMs', hint: 'The administrators of the other site can then assign these devices.',
        isOn: mapping.allowsReplicatedVMs === true, set: allowsReplicatedVMs => set({ allowsReplicatedVMs }),
      }),
      h('h3.subhead', 'Mapped devices'),
      entries.length === 0 && h('p.quiet', 'None. Add one device or more on each node that can run the VMs.'),
      entries.map(entry => h('p', { key: entryText(entry) }, h('bdi', entryText(entry)), ' ', h('button.button.is-slim', {
        type: 'button', 'aria-label': `Remove ${entryText(entry)}`, onClick: () => set({ entries: entries.filter(other => other !== entry) }),
      }, 'Remove'))),
      kind === 'pci' && h('p.small.quiet', 'When you save, the nodes detach these devices from their host drivers.'),
      h(Problem, { text: problem, reload: original && reload }),
      h('h3.subhead', 'Devices of the nodes'),
      h(Picker, { mapping, others, add: entry => set({ entries: [...entries, entry] }) })),
  }] })
}

/**
 * The devices of all nodes. Each has buttons that add it, or the reason why it cannot be added.
 * @param {{ mapping: DeviceMapping, others: DeviceMapping[], add: (entry: DeviceEntry) => void }} props
 */
function Picker({ mapping, others, add }) {
  /** @type {Answer<NodeDevices[]>} */
  const { answer: nodes, problem } = useAnswer(route('cluster', 'devices'))
  if (!nodes) return h('p.quiet', linked(problem) ?? 'Loading…')
  /** @param {string} label @param {DeviceEntry} entry */
  const button = (label, entry) =>
    h('button.button.is-slim', { type: 'button', 'aria-label': `${label} ${entryText(entry)}`, onClick: () => add(entry) }, label)
  /** @param {string} node @param {HostDevice} device */
  const choice = (node, device) => {
    const owner = [mapping, ...others].find(({ entries }) => entries.some(entry => selects(entry, node, device)))
    if (owner) return owner === mapping ? 'Added' : `In mapping ${owner.name}`
    if (device.refusal) return h('p.small.wrap', linked(device.refusal))
    const address = device.entryAddress ?? device.address
    return together(
      button(device.kind === 'usb' ? 'Add port' : address === device.address ? 'Add' : 'Add all functions', { node, address }), ' ',
      device.serial && button('Add serial number', { node, address: `serial:${device.serial}` }))
  }
  const rows = nodes.flatMap(({ node, passthrough = [] }) => passthrough.filter(({ kind }) => kind === mapping.kind).map(device => ({ node, device })))
  return together(
    nodes.filter(({ passthrough }) => !passthrough).map(({ node, problem }) =>
      h('p.warning', { key: node }, `${node} did not list its devices. ${problem ?? ''}`)),
    rows.length === 0 ? h('p.quiet', 'No devices of this type were found.') : h('table.stacked',
      heads({ Device: '', Model: '', Passthrough: '' }),
      h('tbody', rows.map(({ node, device }) => h('tr', { key: `${node}:${device.address}` },
        h('th', { scope: 'row' }, `${node}:${device.address}`),
        h('td', { 'data-title': 'Model' }, identityText(device.identity), h('p.small.quiet.wrap', h('bdi', device.name ?? device.driver))),
        h('td', { 'data-title': 'Passthrough' }, choice(node, device)))))))
}
