import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { MultiPicker } from '../parts/picker.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { isValidRule } from '../state/firewall-rule.js'
import { adapterFirewallFormOf, ruleSetFormOf, ruleSetOf, ruleSetProblems, withFirewall } from '../state/firewall.js'
import { wantedOf } from '../state/machine-change.js'
import { order } from '../state/orders.js'
import { useCluster } from '../state/store.js'
import { tagsOf } from '../state/tags.js'
import { useRuleSets } from '../views/firewall.js'
import { Missing } from '../views/missing.js'
import { some } from '../words/numbers.js'
import { RuleTable } from './rule-table.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** Creates a firewall rule set, or edits the one with the given name. */
export const RuleSetEditor = reloadable(RuleSetLoader)

/** Edits the firewall settings of the adapters of a VM. */
export const VMFirewallEditor = reloadable(VMLoader)

const rulesNote = 'The first rule that matches decides. In and Out are seen from the VM. Separate several ports or addresses with commas.'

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
  const affected = [...new Set([...original?.vms ?? [], ...tagged])].map(vmLabel)
  const save = () => {
    setProblem('')
    return order(`Saving rule set ${ruleSet.name}`, 'POST', route('cluster', 'rule-sets'), ruleSet,
      { revision: original ? original.revision : 'none', refused: setProblem, accepted: () => go(pageOf('firewall', ruleSet.name)) })
  }
  /** @param {Exclude<keyof typeof form, 'rules'>} key @param {string} label @param {string} [hint] */
  const field = (key, label, hint) => h(TextField, {
    label, hint: problems[key] ?? hint, value: form[key], set: text => setForm({ ...form, [key]: text }),
    attributes: { autoFocus: key === 'name', 'aria-invalid': key in problems },
  })
  return h(Wizard, { title: original?.ruleSet.name ?? 'Create rule set', cancel: pageOf('firewall'), steps: [{
    title: 'Rule set', word: original ? 'Save' : 'Create rule set', next: save,
    isReady: ruleSet.name !== '' && Object.keys(problems).length === 0 && form.rules.every(isValidRule),
    show: () => together(
      h('div.fields',
        !original && field('name', 'Name'),
        field('description', 'Description'),
        field('tags', 'Tags', 'The rule set applies to all adapters of the VMs that have one of these tags.'),
        field('priority', 'Priority', 'Rule sets with a lower number are evaluated first.')),
      h('h3', 'Rules'),
      h('p.quiet', rulesNote),
      h(RuleTable, { rows: form.rules, set: rules => setForm({ ...form, rules }) }),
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
  return vm ? h(VMWizard, { vm, reload }) : h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
}

/** @param {{ vm: VMStatus, reload: () => void }} props */
function VMWizard({ vm, reload }) {
  const [basis] = useState(wantedOf(vm))
  const [forms, setForms] = useState(() => basis.interfaces.map(adapterFirewallFormOf))
  const [problem, setProblem] = useState('')
  const { answer: ruleSets, problem: listProblem } = useRuleSets()
  const choices = ruleSets?.map(({ ruleSet: { name, description } }) => ({ value: name, note: description }))
  const selectedByTag = ruleSets?.filter(({ ruleSet }) => ruleSet.tags?.some(tag => tagsOf(vm).includes(tag))).map(({ ruleSet }) => ruleSet.name) ?? []
  const title = vmLabel(basis.name)
  /** @param {ReturnType<typeof adapterFirewallFormOf>[]} forms */
  const adaptersOf = forms => basis.interfaces.map((adapter, index) => withFirewall(adapter, forms[index]))
  const isChanged = JSON.stringify(adaptersOf(forms)) !== JSON.stringify(adaptersOf(basis.interfaces.map(adapterFirewallFormOf)))
  const tab = pageOf('machines', basis.name, 'firewall')
  const save = async () => {
    setProblem('')
    const definition = { ...basis, interfaces: adaptersOf(forms) }
    const path = route('machines', basis.name, 'definition')
    if (await order(`Changing ${basis.name}`, 'POST', path, { definition, basis }, { refused: setProblem })) go(tab)
  }
  /** @param {number} index @param {Partial<typeof forms[0]>} part */
  const set = (index, part) => setForms(forms.map((form, other) => other === index ? { ...form, ...part } : form))
  /** @param {string} fallback @returns {[string, string][]} */
  const policies = fallback => [['', `Default (${fallback})`], ['accept', 'Accept'], ['drop', 'Drop']]
  return h(Wizard, { title, cancel: tab, steps: [{
    title: 'Firewall', word: 'Save', next: save, isReady: isChanged && forms.every(form => form.rules.every(isValidRule)),
    show: () => together(
      h('p', 'An adapter is filtered if it has any of these settings, or if a rule set selects the VM by tag. Changes apply immediately.'),
      basis.interfaces.map(({ name }, index) => h('section.adapter-firewall', { key: name },
        h('h3.subhead', `Adapter ${name}`),
        h('div.fields',
          h(MultiPicker, {
            label: `Rule sets of ${name}`, choices, values: forms[index].ruleSets, set: ruleSets => set(index, { ruleSets }),
            empty: 'The cluster has no rule sets.',
            hint: listProblem ?? `They apply before the rules below.${selectedByTag.length ? ` The tags of the VM also select ${some(selectedByTag)}.` : ''}`,
          }),
          h(ChoiceField, {
            label: `Inbound policy of ${name}`, options: policies('drop'),
            value: forms[index].inboundPolicy, set: inboundPolicy => set(index, { inboundPolicy }),
          }),
          h(ChoiceField, {
            label: `Outbound policy of ${name}`, options: policies('accept'), hint: 'The policies apply if no rule matches.',
            value: forms[index].outboundPolicy, set: outboundPolicy => set(index, { outboundPolicy }),
          })),
        h('h4', 'Rules'),
        h('p.quiet', rulesNote),
        h(RuleTable, { adapter: name, rows: forms[index].rules, set: rules => set(index, { rules }) }))),
      h(Problem, { text: problem, reload })),
  }] })
}
