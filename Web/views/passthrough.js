import { createDeviceMapping, deviceMappingActions } from '../actions/passthrough.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf, replace } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { entryText, hostDevicesOf, identityText } from '../state/passthrough.js'
import { useStartOutlook } from '../state/start-warning.js'
import { useStore } from '../state/store.js'
import { bad, good, unknown } from '../words/conditions.js'
import { some } from '../words/numbers.js'

/** @param {unknown} [again] a new value repeats the request @returns {Answer<DeviceMappingStatus[]>} */
export const useDeviceMappings = again => useAnswer(route('cluster', 'device-mappings'), again)

/**
 * The device mappings of the cluster.
 * @param {{ name?: string }} props name: the selected mapping
 */
export function DeviceMappings({ name }) {
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  const { answer: all, problem } = useDeviceMappings(changes + useNow(5000))
  const selected = all?.length === 1 ? all[0] : all?.find(({ mapping }) => mapping.name === name)
  return h(Page, {
    title: 'Device mappings', subject: selected?.mapping.name, shell: selected ? `apus device show ${selected.mapping.name}` : 'apus device list',
    actions: [selected ? deviceMappingActions(selected, session, () => setChanges(changes => changes + 1)) : [], [createDeviceMapping(session)]],
    note: selected || !all?.length ? undefined : 'Select a mapping to see its devices and actions.',
  },
    h(Heading, { title: 'Device mappings', note: 'A mapping lists equivalent PCI or USB devices. A VM gets a free one on the node where it starts.' }),
    problem ? h('p.quiet', linked(problem)) : !all && h('p.quiet', 'Loading…'),
    all?.length === 0 && h('p', 'No device mappings are defined.'),
    Boolean(all?.length) && table({ name: 'device mappings', className: 'stacked', rows: all ?? [], record: mappingRecord },
      heads({ Mapping: '', Type: '', 'Free devices': '', 'Power fencing': '', VMs: '' }),
      h('tbody', all?.map(({ mapping: { name, kind, description, needsPowerFencing }, entries, vms }) => h('tr', { key: name },
        h('th', { scope: 'row' },
          h('label',
            h('input', { type: 'radio', name: 'mapping', checked: name === selected?.mapping.name, onChange: () => replace(pageOf('devices', name)) }),
            ' ', h('b', name)),
          description && h('p.small.quiet.wrap', h('bdi', description))),
        h('td', { 'data-title': 'Type' }, kind.toUpperCase()),
        h('td', { 'data-title': 'Free devices' }, `${entries.filter(({ vm, fault }) => !vm && !fault).length} of ${entries.length}`),
        h('td', { 'data-title': 'Power fencing' }, needsPowerFencing ? 'Required' : 'Not required'),
        h('td', { 'data-title': 'VMs' }, vms.length ? some(vms.map(vmLabel)) : '-'))))),
    selected && h(Entries, { status: selected }))
}

/** @param {DeviceMappingStatus} status */
const mappingRecord = ({ mapping: { name, kind, description, needsPowerFencing }, entries, vms }) => ({
  Mapping: name, Description: description, Type: kind, Devices: entries.length, 'Free devices': entries.filter(({ vm, fault }) => !vm && !fault).length,
  'Power fencing': Boolean(needsPowerFencing), VMs: vms,
})

/** @param {{ status: DeviceMappingStatus }} props */
const Entries = ({ status: { mapping, entries } }) => h('section',
  h('h2.subhead', `Devices of ${mapping.name}`),
  entries.length === 0 ? h('p.quiet', 'None.') : table({
    name: `devices of ${mapping.name}`, className: 'stacked', rows: entries,
    record: ({ entry, vm, fault }) =>
      ({ Node: entry.node, Device: entryText(entry), ID: entry.identity && identityText(entry.identity), 'Used by': vm, Problem: fault?.problem }),
  },
    heads({ Device: '', ID: '', State: '' }),
    h('tbody', entries.map(({ entry, vm, fault, warnings }) => h('tr', { key: entryText(entry) },
      h('th', { scope: 'row' }, h('bdi', entryText(entry))),
      h('td', { 'data-title': 'ID' }, entry.identity ? identityText(entry.identity) : '-'),
      h('td', { 'data-title': 'State' },
        h(ConditionText, { is: !fault ? good(vm ? `Used by ${vmLabel(vm)}` : 'Free') : fault.severity === 'unknown' ? unknown('Unknown') : bad('Unusable') }),
        [...fault ? [`${entry.node} ${fault.problem}. ${fault.remedy}`] : [], ...warnings]
          .map(text => h('p.small.wrap', { key: text }, linked(text)))))))))

/**
 * What its host devices mean for a VM.
 * @param {{ notes?: string[] }} props
 */
export const PassthroughNotes = ({ notes = [] }) => together(notes.map(note => h('p.small.quiet', { key: note }, linked(note))))

/**
 * The host devices of a VM that has any.
 * @param {{ machine: VMStatus }} props
 */
export function HostDevices({ machine: { machine: { definition }, devices } }) {
  const { notes } = useStartOutlook(definition, definition.id)
  const rows = devices?.length ? devices.map(({ mapping, address, isPresent }) => [mapping, isPresent ? address : `${address} (missing)`])
    : hostDevicesOf(definition).map(mapping => [mapping, 'Not assigned'])
  return h('section',
    h('h2.subhead', 'Host devices'),
    h('dl.facts', rows.flatMap(([mapping, state], index) => [h('dt', { key: `t${index}` }, mapping), h('dd', { key: index }, h('bdi', state))])),
    h(PassthroughNotes, { notes }))
}
