import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { order } from '../state/orders.js'
import { hasOneNode } from '../state/setup.js'
import { current, useCluster } from '../state/store.js'
import { Missing } from '../views/missing.js'
import { counted } from '../words/numbers.js'
import { drainActionOf, drainActions } from '../words/policy.js'
import { StartOrder } from './start-order.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** @type {MachinePolicy} */
const usual = { startsByItself: true, priority: 'normal', possibleOwners: [], preferredOwners: [] }

export const Policy = reloadable(PolicyForm)

/**
 * Where and when the cluster runs a machine by itself.
 * @param {{ name: string, reload: () => void }} props
 */
function PolicyForm({ name, reload }) {
  const cluster = useCluster()
  const machine = cluster.machines.get(name)
  // The stream of changes can lag, so the form reads the current policy and its revision.
  const { answer, problem } = /** @type {Answer<VMStatus>} */ (useAnswer(machine && route('machines', name)))
  if (!machine || !answer && !problem) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') || Boolean(machine) })
  return h(PolicyWizard, { name, machine: answer ?? machine, reload })
}

/** @param {{ name: string, machine: VMStatus, reload: () => void }} props */
function PolicyWizard({ name, machine, reload }) {
  const [policy, setPolicy] = useState(machine.policy ?? usual)
  const [revision] = useState(machine.policyRevision)
  const [problem, setProblem] = useState('')
  const set = (/** @type {Partial<MachinePolicy>} */ part) => setPolicy({ ...policy, ...part })
  const save = async () => {
    const title = `Changing the high availability policy of ${name}`
    setProblem('')
    if (await order(title, 'POST', route('machines', name, 'policy'), policy, { revision, refused: setProblem })) go(pageOf('machines', name))
  }
  return h(Wizard, { title: vmLabel(name), cancel: pageOf('machines', name), steps: [{
    title: 'High availability', word: 'Save', next: save,
    show: () => together(
      h('div.fields', h(Failover, { policy, set }), h(Company, { policy, set })),
      h(StartOrder, { name, policy, set }),
      h(Owners, { policy, set }),
      h(Problem, { text: problem, reload })),
  }] })
}

/** @typedef {{ policy: MachinePolicy, set: (part: Partial<MachinePolicy>) => void }} Props */

/**
 * Two numbers that a choice stands for: "3/6", "22-6".
 * @param {string} choice
 */
const numbers = choice => choice.split(/[/-]/).map(Number)

/**
 * The usual choices, and the one that was made in a shell.
 * @param {string[]} usual
 * @param {string} now
 * @param {(choice: string) => string} title
 */
const choices = (usual, now, title) =>
  [...new Set(['', ...usual, now])].map(choice => /** @type {[string, string]} */ ([choice, title(choice)]))

/** @param {string} choice a failover limit such as "3/6"; empty for none */
function limitLabel(choice) {
  const [count, hours] = numbers(choice)
  return choice ? `Stay off after ${counted(count, 'failover')} in ${counted(hours, 'hour')}` : 'No limit'
}

/** @param {Props} props */
function Failover({ policy: { startsByItself, priority, departure, savesOnDrain, drainDowntimeMilliseconds, failureLimit, failback }, set }) {
  const limit = failureLimit ? `${failureLimit.count}/${failureLimit.hours}` : ''
  const hours = failback ? `${failback.from}-${failback.to}` : ''
  return together(
    h(ChoiceField, {
      label: 'On node failure', value: startsByItself ? 'auto' : 'manual', set: value => set({ startsByItself: value === 'auto' }),
      options: [['auto', 'Restart on another node'], ['manual', 'Stay off']],
    }),
    h(ChoiceField, {
      label: 'Priority', hint: 'VMs with a higher priority start first.', value: priority,
      set: value => set({ priority: /** @type {Priority} */ (value) }), options: [['high', 'High'], ['normal', 'Normal'], ['low', 'Low']],
    }),
    h(ChoiceField, {
      label: 'On node drain', value: drainActionOf({ departure, savesOnDrain }), options: Object.entries(drainActions),
      set: value => set({ departure: value === 'save' ? 'stop' : /** @type {Departure} */ (value), savesOnDrain: value === 'save' || undefined }),
    }),
    (departure ?? 'live') === 'live' && h(TextField, {
      label: 'Drain downtime limit (ms)', hint: 'A drain stops if it would have to pause the VM for longer.',
      value: String(drainDowntimeMilliseconds ?? ''), set: text => set({ drainDowntimeMilliseconds: text ? Number(text) : undefined }),
      unit: 'ms', attributes: { placeholder: '5000' },
    }),
    h(ChoiceField, {
      label: 'Failover limit', value: limit,
      options: choices(['1/6', '3/6', '3/24'], limit, limitLabel),
      set: choice => {
        const [count, hours] = numbers(choice)
        set({ failureLimit: choice ? { count, hours } : undefined })
      },
    }),
    h(ChoiceField, {
      label: 'Failback to preferred owner', value: hours,
      options: choices(['0-24', '22-6'], hours, choice => choice ? `Between ${choice.replace('-', ':00 and ')}:00` : 'Disabled'),
      set: choice => {
        const [from, to] = numbers(choice)
        set({ failback: choice ? { from, to } : undefined })
      },
    }))
}

/** @param {Props} props */
const Company = ({ policy, set }) => together(
  h(TextField, {
    label: 'Anti-affinity group', hint: 'VMs in the same group run on different nodes.', value: policy.apart ?? '',
    set: word => set({ apart: word || undefined }),
  }),
  h(TextField, {
    label: 'Affinity group', hint: 'VMs in the same group run on the same node.', value: policy.together ?? '',
    set: word => set({ together: word || undefined }),
  }),
  !hasOneNode(current().cluster) && h(ChoiceField, {
    label: 'Balancing', value: policy.isExcludedFromBalancing ? 'no' : 'yes', options: [['yes', 'Can migrate this VM'], ['no', 'Never migrates this VM']],
    set: value => set({ isExcludedFromBalancing: value === 'no' || undefined }),
  }))

/** @param {Props} props */
function Owners({ policy: { possibleOwners, preferredOwners }, set }) {
  const nodes = [...useCluster().nodes.keys()]
  // No names mean every node.
  const allowed = possibleOwners.length ? possibleOwners : nodes
  const allow = (/** @type {string} */ node) => {
    const next = changed(allowed, node)
    set({ possibleOwners: next.length === nodes.length ? [] : next })
  }
  return together(
    h('h3', 'Nodes'),
    h('table.is-small',
      heads({ Node: '', 'Possible owner': '', 'Preferred owner (in order)': '' }),
      h('tbody', nodes.map(node => h('tr', { key: node },
        h('th', { scope: 'row' }, node),
        h('td', h('input', {
          type: 'checkbox', 'aria-label': `Possible owner ${node}`, checked: allowed.includes(node), onChange: () => allow(node),
          disabled: allowed.length === 1 && allowed[0] === node,
        })),
        h('td', h('label',
          h('input', {
            type: 'checkbox', 'aria-label': `Preferred owner ${node}`, checked: preferredOwners.includes(node),
            onChange: () => set({ preferredOwners: changed(preferredOwners, node) }),
          }),
          preferredOwners.includes(node) && ` ${preferredOwners.indexOf(node) + 1}.`)))))),
    allowed.length === 1 && h('p.small.quiet', 'A VM needs at least one possible owner.'))
}

/**
 * Without a name that was there, or with one that was not, at the end.
 * @param {string[]} names
 * @param {string} name
 */
const changed = (names, name) => names.includes(name) ? names.filter(other => other !== name) : [...names, name]
