import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField, TextField, optionsOf } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { splitComment } from '../state/firewall-rule.js'
import { isICMP, originOf, traceRequestOf } from '../state/firewall.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { bad, good } from '../words/conditions.js'
import { bytes, counted, grouped } from '../words/numbers.js'

/**
 * The Firewall tab of a VM: the effective rules of each adapter with their counters, and the packet trace.
 * @param {{ machine: VMStatus }} props
 */
export function VMFirewall({ machine }) {
  const { name, interfaces } = machine.machine.definition
  const session = useStore(state => state.session)
  const [showsBuiltIn, setShowsBuiltIn] = useState(false)
  /** @type {Answer<VMFirewallStatus>} */
  const { answer: status, problem } = useAnswer(route('machines', name, 'firewall'), useNow(3000))
  if (interfaces.length === 0) return h('p.quiet', 'The VM has no network adapters.')
  if (!status) return h('p.quiet', linked(problem) ?? 'Loading…')
  const edit = !refusal(session, 'operator') && h('a', { href: pageOf('machines', name, 'edit-firewall') }, 'Edit firewall…')
  return together(
    h(WarningList, { warnings: [status.problem, problem].flatMap(text => text ?? []) }),
    interfaces.map(adapter => {
      const firewall = status.adapters.find(other => other.adapter === adapter.name)
      return h('section', { key: adapter.name },
        h('h2.subhead', `Adapter ${adapter.name}`,
          firewall?.flows !== undefined && h('span.quiet', counted(firewall.flows, 'tracked connection')), edit),
        h(WarningList, { warnings: (status.droppedFrames ?? []).filter(drop => drop.adapter === adapter.name)
          .map(({ packets, explanation }) => `The adapter dropped ${counted(packets, 'frame')}. ${explanation}`) }),
        firewall ? h(Counters, { vm: name, firewall, showsBuiltIn, linksRuleSets: !session?.seesSomeMachines })
          : h('p.quiet', 'The adapter is not filtered. It accepts all traffic.'))
    }),
    status.adapters.length > 0 && together(
      h('section.built-in', h(CheckField, { label: 'Show built-in rules', isOn: showsBuiltIn, set: setShowsBuiltIn })),
      h(Trace, { name, adapters: status.adapters.map(({ adapter }) => adapter) })))
}

/** @param {{ vm: string, firewall: AdapterFirewallStatus, showsBuiltIn: boolean, linksRuleSets: boolean }} props */
function Counters({ vm, firewall: { adapter, counters, overflowDrops }, showsBuiltIn, linksRuleSets }) {
  const rows = counters.filter(({ entry }) => showsBuiltIn || entry.origin !== 'builtIn').map(row => ({ ...row, ...splitComment(row.entry.rule) }))
  return together(
    h(WarningList, { warnings: overflowDrops ? [`The connection table was full, which dropped ${counted(overflowDrops, 'packet')}.`] : [] }),
    table({
      name: `firewall of ${vm} ${adapter}`, className: 'stacked rule-list', rows,
      record: row => ({ Rule: row.rule, Comment: row.comment, Origin: originOf(row.entry), Packets: row.packets, Bytes: row.bytes }),
    },
      heads({ Rule: '', Comment: '', Origin: '', Packets: 'number', Bytes: 'number' }),
      h('tbody', rows.map(({ entry, rule, comment, ...count }, index) => h('tr', { key: index },
        h('th', { scope: 'row' }, h('code', rule)),
        h('td', { 'data-title': 'Comment' }, comment && h('bdi', comment)),
        h('td', { 'data-title': 'Origin' },
          entry.ruleSet && linksRuleSets ? h('a', { href: pageOf('firewall', entry.ruleSet) }, originOf(entry)) : originOf(entry)),
        h('td.number', { 'data-title': 'Packets' }, count.packets === undefined ? '-' : grouped(count.packets)),
        h('td.number', { 'data-title': 'Bytes' }, count.bytes === undefined ? '-' : bytes(count.bytes)))))))
}

/** @param {{ name: string, adapters: string[] }} props */
function Trace({ name, adapters }) {
  const [typed, setTyped] = useState(
    { adapter: '', direction: 'in', ipProtocol: 'tcp', source: '', destination: '', port: '', sourcePort: '', icmpType: '' })
  const form = { ...typed, adapter: adapters.includes(typed.adapter) ? typed.adapter : adapters[0] }
  const [sent, setSent] = useState(/** @type {{ request: FirewallTraceRequest } | undefined} */ (undefined))
  /** @type {Answer<FirewallTrace>} */
  const { answer: trace, problem } = useAnswer(sent && route('machines', name, 'firewall', 'trace'), sent, sent?.request)
  const request = traceRequestOf(form)
  /** @param {keyof typeof form} key @param {string} label */
  const field = (key, label) => ({
    label, value: form[key],
    set: (/** @type {string} */ text) => {
      setTyped({ ...form, [key]: text })
      setSent(undefined)
    },
  })
  return h('section',
    h('h2.subhead', 'Trace a packet', h('span.quiet', 'Finds the rule that decides a new connection. No packet is sent.')),
    h('form', { onSubmit: event => { event.preventDefault(); if (request) setSent({ request }) } },
      h('div.fields',
        adapters.length > 1 && h(ChoiceField, { ...field('adapter', 'Adapter'), options: optionsOf(adapters) }),
        h(ChoiceField, { ...field('direction', 'Direction'), options: [['in', 'Inbound, to the VM'], ['out', 'Outbound, from the VM']] }),
        h(ChoiceField, { ...field('ipProtocol', 'Protocol'), options: [['tcp', 'TCP'], ['udp', 'UDP'], ['icmp', 'ICMP']] }),
        h(TextField, field('source', 'Source address')),
        h(TextField, field('destination', 'Destination address')),
        isICMP(form) ? h(TextField, { ...field('icmpType', 'ICMP type'), attributes: { placeholder: 'Echo request' } }) : together(
          h(TextField, field('port', 'Destination port')),
          h(TextField, { ...field('sourcePort', 'Source port'), attributes: { placeholder: 'Optional' } }))),
      h('div.row.trace',
        h('button.button', { disabled: !request }, 'Trace'),
        h('p', { role: 'status' }, linked(problem) ?? (trace && h(Verdict, { trace }))))))
}

/** @param {{ trace: FirewallTrace }} props */
const Verdict = ({ trace: { entry } }) => !entry ? 'The adapter is not filtered.' : together(
  h(ConditionText, { is: entry.rule.split(' ')[1] === 'accept' ? good('Accepted') : bad('Dropped') }), `. ${originOf(entry)}: `, h('code', entry.rule))
