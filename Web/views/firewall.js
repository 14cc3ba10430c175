import { createRuleSet, ruleSetActions } from '../actions/firewall.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { table } from '../parts/table.js'
import { Tags } from '../parts/tags.js'
import { vmLabel } from '../parts/vm-name.js'
import { eventsAbout, pageOf, replace } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { protocols, ruleRecord, storedRule } from '../state/firewall-rule.js'
import { useStore } from '../state/store.js'
import { grouped, some } from '../words/numbers.js'

/** @param {unknown} [again] a new value repeats the request @returns {Answer<RuleSetStatus[]>} */
export const useRuleSets = again => useAnswer(route('cluster', 'rule-sets'), again)

/**
 * The firewall rule sets of the cluster.
 * @param {{ name?: string }} props name: the selected rule set
 */
export function Firewall({ name }) {
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  const { answer: ruleSets, problem } = useRuleSets(changes + useNow(5000))
  const selected = ruleSets?.length === 1 ? ruleSets[0] : ruleSets?.find(({ ruleSet }) => ruleSet.name === name)
  return h(Page, {
    title: 'Firewall', subject: selected?.ruleSet.name, shell: selected ? `apus firewall show ${selected.ruleSet.name}` : 'apus firewall list',
    actions: [selected ? ruleSetActions(selected, session, () => setChanges(changes => changes + 1)) : [], [createRuleSet(session)]],
    note: selected || !ruleSets?.length ? undefined : 'Select a rule set to see its rules and actions.',
  },
    h(Heading, { title: 'Firewall', note: 'Rule sets filter the traffic of VMs. They are evaluated in this order, before the rules of an adapter.' }),
    problem ? h('p.quiet', linked(problem)) : !ruleSets && h('p.quiet', 'Loading…'),
    ruleSets?.length === 0 && h('p', 'No rule sets are defined. The rules of a single VM are on its Firewall tab.'),
    Boolean(ruleSets?.length) && table({ name: 'rule sets', className: 'stacked', rows: ruleSets ?? [], record: ruleSetRecord },
      heads({ 'Rule set': '', Priority: '', Rules: '', Tags: '', VMs: '' }),
      h('tbody', ruleSets?.map(({ ruleSet: { name, description, priority, rules = [], tags = [] }, vms }) => h('tr', { key: name },
        h('th', { scope: 'row' },
          h('label',
            h('input', { type: 'radio', name: 'rule-set', checked: name === selected?.ruleSet.name, onChange: () => replace(pageOf('firewall', name)) }),
            ' ', h('b', name)),
          description && h('p.small.quiet.wrap', h('bdi', description))),
        h('td', { 'data-title': 'Priority' }, priority),
        h('td', { 'data-title': 'Rules' }, grouped(rules.length)),
        h('td', { 'data-title': 'Tags' }, tags.length ? h(Tags, { tags }) : '-'),
        h('td', { 'data-title': 'VMs' }, vms.length ? some(vms.map(vmLabel)) : '-'))))),
    selected && h(Rules, { ruleSet: selected.ruleSet }))
}

/** @param {RuleSetStatus} status */
const ruleSetRecord = ({ ruleSet: { name, description, priority, rules = [], tags }, vms }) =>
  ({ Name: name, Description: description, Priority: priority, Rules: rules.length, Tags: tags, VMs: vms })

/** @param {{ ruleSet: FirewallRuleSet }} props */
function Rules({ ruleSet: { name, rules = [] } }) {
  const rows = rules.map((text, index) => ({ position: index + 1, ...storedRule(text) }))
  return h('section',
    h('h2.subhead', `Rules of ${name}`, h('a', { href: eventsAbout(name) }, 'Change history')),
    rows.length === 0 ? h('p.quiet', 'None. The policy of each adapter decides, which drops inbound traffic by default.')
      : table({ name: `rules of ${name}`, className: 'stacked rule-list', rows, record: row => ({ Position: row.position, ...ruleRecord(row) }) },
        heads({ 'No.': '', Direction: '', Action: '', Protocol: '', Ports: '', Source: '', Destination: '', Comment: '' }),
        h('tbody', rows.map(row => h(Rule, { key: row.position, row })))))
}

/** @param {{ row: import('../state/firewall-rule.js').RuleRow & { position: number } }} props */
const Rule = ({ row }) => h('tr',
  h('th', { scope: 'row' }, h('span.on-phone', 'Rule '), row.position),
  h('td', { 'data-title': 'Direction' }, row.direction === 'in' ? 'In' : 'Out'),
  h('td', { 'data-title': 'Action' }, row.action === 'accept' ? 'Accept' : 'Drop'),
  h('td', { 'data-title': 'Protocol' }, protocols.find(({ name }) => name === row.protocol)?.label ?? orAny(row.protocolNumber)),
  h('td', { 'data-title': 'Ports' }, row.icmpType ? `Type ${row.icmpType}` : orAny(row.ports)),
  h('td', { 'data-title': 'Source' }, orAny(row.source), row.sourcePorts && `, port ${row.sourcePorts}`),
  h('td', { 'data-title': 'Destination' }, orAny(row.destination)),
  h('td', { 'data-title': 'Comment' }, row.comment && h('bdi', row.comment)))

/** @param {string} condition */
const orAny = condition => condition || h('span.quiet', 'Any')
