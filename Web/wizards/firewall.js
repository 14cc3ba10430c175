import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { adapterFirewallFormOf, ruleSetFormOf, ruleSetOf, ruleSetProblems, withFirewall } from '../state/firewall.js'
import { wantedOf } from '../state/machine-change.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { tagsOf } from '../state/tags.js'
import { useRuleSets } from '../views/firewall.js'
import { Missing } from '../views/missing.js'
import { some } from '../words/numbers.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** Creates a firewall rule set, or edits the one with the given name. */
export const RuleSetEditor = reloadable(RuleSetLoader)

/** Edits the firewall settings of the adapters of a VM. */
export const VMFirewallEditor = reloadable(VMLoader)

/** @param {{ label: string, value: string, set: (text: string) => void }} props */
const RulesField = props => h(TextField, {
  ...props, tag: 'textarea',
  hint: 'One rule per line. The first match wins. Syntax: in|out accept|drop [PROTOCOL] [port 80,8000-8099] [from CIDR] [to CIDR]',
  attributes: { rows: 8, spellCheck: false, placeholder: 'in accept tcp port 22 from 192.0.2.0/24' },
})

/** @param {{ name?: string, reload: () => void }} props */
function RuleSetLoader({ name, reload }) {
  const { answer: ruleSets, problem } = useRuleSets()
  if (!ruleSets) {
    const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
    return h(Wizard, { title: name ?? 'Create rule set', cancel: pageOf('firewall'), steps: [{ title: 'Rule set', isReady: false, show }] })
  }
  const original = ruleSets.find(({ ruleSet }) => ruleSet.name === name)
  if (name && !original) return h(Missing, { what: 'rule set', name })
  return h(RuleSetWizard, { original, reload, otherNames: ruleSets.filter(other => other !== original).map(({ ruleSet }) => ruleSet.name) })
}

/** @param {{ original?: RuleSetStatus, otherNames: string[], reload: () => void }} props */
function RuleSetWizard({ original, otherNames, reload }) {
  const [form, setForm] = useState(() => ruleSetFormOf(original?.ruleSet ?? {}))
  const [problem, setProblem] = useState('')
  const ruleSet = ruleSetOf(form)
  const problems = ruleSetProblems(form, otherNames)
  const tagged = [...useCluster().machines].filter(([, vm]) => tagsOf(vm).some(tag => ruleSet.tags?.includes(tag))).map(([name]) => name)
  const affected = [...new Set([...original?.vms ?? [], ...tagged])]
  const save = () => {
    setProblem('')
    return order(`Saving rule set ${ruleSet.name}`, 'POST', route('cluster', 'rule-sets'), ruleSet,
      { revision: original ? original.revision : 'none', refused: setProblem, accepted: () => go(pageOf('firewall', ruleSet.name)) })
  }
  /** @param {keyof typeof form} key @param {string} label @param {string} [hint] */
  const field = (key, label, hint) => h(TextField, {
    label, hint: problems[key] ?? hint, value: form[key], set: text => setForm({ ...form, [key]: text }),
    attributes: { autoFocus: key === 'name', 'aria-invalid': key in problems },
  })
  return h(Wizard, { title: original?.ruleSet.name ?? 'Create rule set', cancel: pageOf('firewall'), steps: [{
    title: 'Rule set', word: original ? 'Save' : 'Create rule set', next: save, isReady: ruleSet.name !== '' && Object.keys(problems).length === 0,
    show: () => together(
      h('div.fields',
        !original && field('name', 'Name'),
        field('description', 'Description'),
        field('tags', 'Tags', 'The rule set applies to all adapters of the VMs that have one of these tags.'),
        field('priority', 'Priority', 'Rule sets with a lower number are evaluated first.'),
        h(RulesField, { label: 'Rules', value: form.rules, set: rules => setForm({ ...form, rules }) })),
      h(WarningList, {
        warnings: affected.length ? [`Changes apply immediately to ${some(affected)}. By default, inbound traffic that no rule accepts is dropped.`] : [],
      }),
      h(Problem, { text: problem, reload: original && reload })),
  }] })
}

/** @param {{ name: string, reload: () => void }} props */
function VMLoader({ name, reload }) {
  const cluster = useCluster()
  const vm = cluster.machines.get(name)
  return vm ? h(VMWizard, { vm, reload }) : h(Missing, { what: 'VM', name, isLoading: !cluster.status })
}

/** @param {{ vm: VMStatus, reload: () => void }} props */
function VMWizard({ vm, reload }) {
  const [basis] = useState(wantedOf(vm))
  const [forms, setForms] = useState(() => basis.interfaces.map(adapterFirewallFormOf))
  const [problem, setProblem] = useState('')
  const ruleSetNames = useRuleSets().answer?.map(({ ruleSet }) => ruleSet.name) ?? []
  const tab = pageOf('machines', basis.name, 'firewall')
  const save = async () => {
    setProblem('')
    const definition = { ...basis, interfaces: basis.interfaces.map((adapter, index) => withFirewall(adapter, forms[index])) }
    const path = route('machines', basis.name, 'definition')
    if (await order(`Changing ${basis.name}`, 'POST', path, { definition, basis }, { refused: setProblem })) go(tab)
  }
  /** @param {number} index @param {keyof typeof forms[0]} key @param {string} label */
  const field = (index, key, label) => ({
    label: `${label} of ${basis.interfaces[index].name}`, value: forms[index][key],
    set: (/** @type {string} */ text) => setForms(forms.map((form, other) => other === index ? { ...form, [key]: text } : form)),
  })
  /** @param {string} fallback @returns {[string, string][]} */
  const policies = fallback => [['', `Default (${fallback})`], ['accept', 'Accept'], ['drop', 'Drop']]
  return h(Wizard, { title: basis.name, cancel: tab, steps: [{
    title: 'Firewall', word: 'Save', next: save, isReady: JSON.stringify(forms) !== JSON.stringify(basis.interfaces.map(adapterFirewallFormOf)),
    show: () => together(
      h('p', 'An adapter is filtered if it has any of these settings, or if a rule set selects the VM by tag. Changes apply immediately.'),
      basis.interfaces.map(({ name }, index) => h('section', { key: name },
        h('h3.subhead', `Adapter ${name}`),
        h('div.fields',
          h(TextField, {
            ...field(index, 'ruleSets', 'Rule sets'),
            hint: `They apply in addition to those that select the VM by tag.${ruleSetNames.length ? ` Available: ${some(ruleSetNames, undefined, 20)}.` : ''}`,
          }),
          h(RulesField, field(index, 'rules', 'Rules')),
          h(ChoiceField, { ...field(index, 'inboundPolicy', 'Inbound policy'), options: policies('drop') }),
          h(ChoiceField, { ...field(index, 'outboundPolicy', 'Outbound policy'), options: policies('accept') })))),
      h(Problem, { text: problem, reload })),
  }] })
}
