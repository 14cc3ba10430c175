import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { MultiPicker } from '../parts/picker.js'
import { linkLabel, linkOf, withLink } from '../state/adapters.js'
import { pageOf } from '../state/address.js'
import { deviceNameProblem, nextAdapter, withDevice } from '../state/machine-change.js'
import { hardwareOf } from '../state/machine-wish.js'
import { current, useCluster, useStore } from '../state/store.js'
import { useRuleSets } from '../views/firewall.js'
import { modelLabels } from '../words/device-models.js'
import { StartWarnings } from './compute.js'
import { ListField, MoreFields, OptionalNumber, appliesNow, genericFields } from './controls.js'
import { hotPlugTiming } from './disk.js'

/** @typedef {{ adapter: VMInterface, stored?: VMInterface, change: (part: Partial<VMInterface>) => void }} Props stored: absent for a new adapter */

/** @param {Omit<EditorProps, 'set'>} props */
const nameProblemOf = ({ draft, basis, index }) => basis.interfaces[index] ? undefined : deviceNameProblem(draft.interfaces[index].name, basis.interfaces)

/** @param {EditorProps} props */
function AdapterFields(props) {
  const { draft, basis, index, table, set } = props
  const seesRuleSets = useStore(state => !state.session?.seesSomeMachines)
  const [adapter, stored] = [draft.interfaces[index], /** @type {VMInterface | undefined} */ (basis.interfaces[index])]
  const change = (/** @type {Partial<VMInterface>} */ part) => set(withDevice(draft, 'interfaces', index, { ...adapter, ...part }))
  const links = [...new Set([...hardwareOf(useCluster()).bridges, linkOf(stored ?? adapter)])].filter(Boolean)
  const nameProblem = nameProblemOf(props)
  return together(
    h('div.fields',
      h(ChoiceField, {
        label: 'Network', value: linkOf(adapter), set: link => change(withLink(adapter, link)),
        options: links.map(link => /** @type {[string, string]} */ ([link, linkLabel(link)])),
        hint: links.length ? undefined : 'No network or bridge is available on all nodes. Create a network first.',
      }),
      !stored && h(TextField, {
        label: 'Name', hint: nameProblem, value: adapter.name, set: name => change({ name: name.trim() }), attributes: { 'aria-invalid': nameProblem !== undefined },
      }),
      h(ChoiceField, {
        label: 'Model', hint: 'VirtIO is fastest. Select Intel E1000E if the guest has no VirtIO drivers.', value: adapter.model ?? 'virtio',
        options: Object.entries(modelLabels),
        // Only virtio supports multiqueue.
        set: model => change(model === 'virtio' ? { model: undefined, queues: stored?.queues } : { model: /** @type {AdapterModel} */ (model), queues: undefined }),
      }),
      genericFields(table, 'adapter', adapter, change)),
    h(Traffic, { adapter, change }),
    h(Sources, { adapter, stored, change }),
    seesRuleSets && h(Firewall, { adapter, stored, change, vm: basis.name }),
    h(StartWarnings, { draft }))
}

/** @param {Props} props */
const Traffic = ({ adapter, change }) => h(MoreFields, { title: 'VLANs and performance', isUsed: adapter.vlans ?? adapter.queues ?? adapter.bitsPerSecondLimit },
  adapter.network ? h(ListField, {
    label: 'Tagged VLANs', hint: 'The guest receives these VLANs with their tags (trunk). Enter IDs or ranges, such as 10, 20-29.', placeholder: 'None',
    values: adapter.vlans, set: vlans => change({ vlans }),
  }) : h('p.quiet', 'Tagged VLANs need a network instead of a bridge.'),
  !adapter.model && h(OptionalNumber, {
    label: 'Queues', hint: 'More queues spread heavy traffic over several vCPUs.', placeholder: '1', max: 16, value: adapter.queues, set: queues => change({ queues }),
  }),
  h(OptionalNumber, {
    label: 'Rate limit (Mbit/s)', hint: 'Applies to each direction.', placeholder: 'Unlimited', unit: 'Mbit/s', factor: 1e6,
    value: adapter.bitsPerSecondLimit, set: bitsPerSecondLimit => change({ bitsPerSecondLimit }),
  }))

/** @param {Props} props */
function Sources({ adapter, stored, change }) {
  // An adapter of an earlier release has no value, and is unrestricted.
  const wasRouter = stored ? stored.isRouter ?? true : false
  return h(MoreFields, { title: 'Spoofing protection', isUsed: adapter.addresses },
    h(CheckField, {
      label: 'MAC filter', hint: 'Drops frames from other MAC addresses. Disable it if the guest has a bridge or runs its own VMs.',
      // A new adapter has the filter unless the request disables it.
      isOn: Boolean(adapter.hasMACFilter), set: isOn => change({ hasMACFilter: isOn || (stored ? undefined : false) }),
    }),
    h(CheckField, {
      label: 'Allow router and DHCP traffic', hint: 'The guest can serve DHCP, advertise routes, send any VLAN tag, and use the address of a gateway.',
      isOn: adapter.isRouter ?? wasRouter, set: isOn => change({ isRouter: isOn === wasRouter ? stored?.isRouter : isOn }),
    }),
    h(ListField, {
      label: 'Allowed source IP addresses', hint: 'The guest can send only from these addresses or networks. Separate them with commas.',
      placeholder: 'Any', values: adapter.addresses, set: addresses => change({ addresses }),
    }))
}

/** @param {Props & { vm: string }} props */
function Firewall({ adapter, stored, change, vm }) {
  const { answer, problem } = useRuleSets()
  /** @param {'inboundPolicy' | 'outboundPolicy'} key @param {string} label @param {string} fallback */
  const policy = (key, label, fallback) => h(ChoiceField, {
    label, value: adapter[key] ?? '', set: value => change({ [key]: value || undefined }),
    options: [['', `Default (${fallback} if filtered)`], ['accept', 'Accept'], ['drop', 'Drop']],
  })
  return h(MoreFields, { title: 'Firewall', isUsed: adapter.ruleSets ?? adapter.inboundPolicy ?? adapter.outboundPolicy },
    h(MultiPicker, {
      label: 'Rule sets', hint: problem ?? 'They apply in addition to the rule sets that select the VM by a tag.', empty: 'No rule sets exist.',
      choices: answer?.map(({ ruleSet }) => ({ value: ruleSet.name, note: ruleSet.description })),
      values: adapter.ruleSets ?? [], set: names => change({ ruleSets: names.length ? names : undefined }),
    }),
    policy('inboundPolicy', 'Inbound policy', 'drop'),
    policy('outboundPolicy', 'Outbound policy', 'accept'),
    h('p.small.quiet', 'A policy applies to connections that match no rule. ',
      stored && together('Edit the rules of this adapter on the ', h('a', { href: pageOf('machines', vm, 'firewall') }, 'Firewall tab'), '.')))
}

/** @type {Editor} */
export const adapter = {
  title: ({ basis, index }) => basis.interfaces[index] ? `Adapter ${basis.interfaces[index].name}` : 'Add network adapter', Fields: AdapterFields,
  start: ({ basis, index }) => basis.interfaces[index] ? basis
    : withDevice(basis, 'interfaces', index, nextAdapter(basis, hardwareOf(current().cluster).bridges[0] ?? '')),
  isValid: props => !nameProblemOf(props) && linkOf(props.draft.interfaces[props.index]) !== '',
  timing({ draft, basis, vm, index }) {
    const [{ model, queues }, stored] = [draft.interfaces[index], basis.interfaces[index]]
    if (!stored) return hotPlugTiming(vm.machine.definition, 4)
    return model === stored.model && queues === stored.queues ? appliesNow : 'The model and the queues change at the next start. Other changes apply immediately.'
  },
}
