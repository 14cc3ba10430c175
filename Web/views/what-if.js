import { Page } from '../frame/page.js'
import { h, together } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf, useFilter } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { toggled } from '../state/sets.js'
import { useCluster } from '../state/store.js'
import { bad, good, moving, stopped, unknown, warning } from '../words/conditions.js'
import { byName } from '../words/numbers.js'

const title = 'What if nodes fail'

/** The most serious first. */
const outcomes = {
  down: bad('Stays down'), pauses: warning('Pauses'), unknown: unknown('Unknown'), restarts: moving('Restarts'),
  stays: good('Keeps running'), stopped: stopped('Already stopped'),
}
const rank = (/** @type {{ outcome: string }} */ { outcome }) => Object.keys(outcomes).indexOf(outcome)

/** Predicts the effect of node failures on each VM. */
export function WhatIf() {
  const cluster = useCluster()
  const [selection, select] = useFilter('nodes')
  const nodes = selection.split(',').filter(node => cluster.nodes.has(node))
  // The condition of a node changes before its event is recorded.
  const basis = JSON.stringify([cluster.events[0]?.id, cluster.status?.protection?.problems])
  const { answer, problem } = /** @type {Answer<FailureForecast>} */ (
    useAnswer(nodes.length ? route('cluster', 'what-if') : undefined, basis, { nodes }))
  return h(Page, {
    title, shell: `apus cluster what-if ${nodes.join(' ') || 'NODE'}`, actions: [[{ label: 'Back to overview', to: pageOf() }]],
  },
    h(Heading, { title, note: 'The prediction applies the failover rules to the current state. It changes nothing.' }),
    h('div.row', { role: 'group', 'aria-label': 'Nodes that fail' }, [...cluster.nodes.keys()].map(node => h('label.button', { key: node },
      h('input', { type: 'checkbox', checked: nodes.includes(node), onChange: () => select([...toggled(new Set(nodes), node)].join()) }), ' ', node))),
    nodes.length === 0 ? h('p.quiet.after', 'Select the nodes that fail at the same time.')
      : problem || !answer ? h('p.quiet.after', linked(problem) ?? 'Calculating…') : together(
        h('p.after', { role: 'status', className: answer.isQuorumUnknown ? 'unknown' : !answer.hasQuorum && 'bad' }, h('b', answer.summary)),
        answer.machines.length > 0 && table({
          name: `failure of ${nodes.join(' ')}`, className: 'after', rows: answer.machines,
          record: ({ name, node, outcome, destination, reason }) => ({ VM: vmLabel(name), Node: node, Result: outcome, Destination: destination, Reason: reason }),
        },
          heads({ VM: '', Node: 'less', Result: '', Reason: '' }),
          h('tbody', [...answer.machines].sort((a, b) => rank(a) - rank(b) || byName(a.name, b.name)).map(vm => h('tr', { key: vm.name },
            h('th', { scope: 'row' }, h(VMLink, { name: vm.name })),
            h('td.less', vm.node),
            h('td', h(ConditionText, { is: vm.outcome === 'restarts' ? (vm.cause ? warning : moving)(`${vm.keepsMemory ? 'Continues' : 'Restarts'} on ${vm.destination}`) : outcomes[vm.outcome] })),
            h('td', linked(vm.reason))))))))
}
