import { machineActions } from '../actions/machines.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { pageOf } from '../state/address.js'
import { isLoaded } from '../state/cluster.js'
import { displayNameOf, ordersUnderWay } from '../state/machines.js'
import { useCluster, useStore } from '../state/store.js'
import { conditionText, machineCondition } from '../words/conditions.js'
import { Missing } from './missing.js'

/**
 * Around the screen or the serial console of a machine.
 * @param {{ name: string, note: ReactNode, tools?: ReactNode, children?: ReactNode }} props
 */
export function ConsolePage({ name, note, tools, children }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const machine = cluster.machines.get(name)
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
  const is = machineCondition(machine, ordersUnderWay(cluster).get(name))
  const title = displayNameOf(machine)
  const actions = machineActions([machine], session).filter(group => group.title !== 'Console')
  return h(Page, {
    title, note: `${conditionText(is)} on ${machine.owner}`, isFull: true,
    actions: [[{ label: `Back to ${title}`, to: pageOf('machines', name) }], ...actions],
  },
    h(Heading, { title, is, note }, tools),
    children)
}
