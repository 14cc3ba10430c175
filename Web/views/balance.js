import { automaticBalancing } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { call, route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { counted } from '../words/numbers.js'

const title = 'Balance VMs'

/** Moves that would use the nodes more evenly. */
export function Balance() {
  const session = useStore(state => state.session)
  const mayNot = refusal(session, 'operator')
  const { answer: automatic } = /** @type {Answer<BalancingSettings>} */ (useAnswer(route('cluster', 'balancing')))
  const [isOrdered, setOrdered] = useState(false)
  const { answer: moves, problem } = /** @type {Answer<BalanceMove[]>} */ (useAnswer(route('cluster', 'balance')))
  const apply = () => {
    setOrdered(true)
    moveAll(moves ?? [])
  }
  return h(Page, {
    title, subject: 'Balance', shell: 'apus cluster balance', actions: [[automaticBalancing(session), { label: 'Back to overview', to: pageOf() }]],
    note: automatic && `Automatic balancing is ${automatic.isEnabled ? 'on' : 'off'}.`,
  },
    h(Heading, { title, note: 'Recommended migrations to even out the load. They start when you confirm.' },
      Boolean(moves?.length) && h('button.button.is-primary', { onClick: apply, disabled: isOrdered || Boolean(mayNot), title: mayNot },
        isOrdered ? 'Started' : `Start ${counted(moves?.length ?? 0, 'migration')}`)),
    !moves && h('p.quiet', linked(problem) ?? 'Comparing the nodes…'),
    moves?.length === 0 && h('p', 'The nodes are balanced.'),
    Boolean(moves?.length) && table({
      name: 'recommended migrations', rows: moves ?? [], record: ({ machine, from, to, reason }) => ({ VM: vmLabel(machine), From: from, To: to, Reason: reason }),
    },
      heads({ VM: '', From: '', To: '', Reason: '' }),
      h('tbody', moves?.map(move => h('tr', { key: move.machine },
        h('th', { scope: 'row' }, h(VMLink, { name: move.machine })),
        h('td', move.from),
        h('td', move.to),
        h('td', linked(move.reason)))))))
}

/**
 * One after the other, because each is measured first.
 * @param {BalanceMove[]} moves
 */
async function moveAll(moves) {
  for (const { machine, to } of moves) {
    /** @type {DestinationPlan[]} */
    const plans = await call('POST', route('machines', machine, 'migration-plans'), { kind: 'live' }).catch(() => [])
    const plan = plans.find(option => option.node === to)?.plan
    if (plan) await order(`Migrating ${machine} to ${to}`, 'POST', route('machines', machine, 'migration'), plan.order)
  }
}
