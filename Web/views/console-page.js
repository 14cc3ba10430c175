import { machineActions } from '../actions/machines.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { pageOf } from '../state/address.js'
import { ordersUnderWay } from '../state/machines.js'
import { useCluster, useStore } from '../state/store.js'
import { machineCondition } from '../words/conditions.js'
import { Missing } from './missing.js'

/**
 * Around the screen or the serial console of a machine.
 * @param {{ name: string, note: ReactNode, tools?: ReactNode, children?: ReactNode }} props
 */
export function ConsolePage({ name, note, tools, children }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const machine = cluster.machines.get(name)
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !cluster.status })
  const is = machineCondition(machine, ordersUnderWay(cluster).get(name))
  const [, ...actions] = machineActions([machine], session)
  return h(Page, {
    title: name, note: `${is.word} on ${machine.owner}`, isFull: true,
    actions: [[{ label: `Back to ${name}`, to: pageOf('machines', name) }], ...actions],
  },
    h(Heading, { title: name, is, note }, tools),
    children)
}
