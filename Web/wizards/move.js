import { h } from '../parts/element.js'
import { pageOf } from '../state/address.js'
import { isOn, nameOf } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { MoveMany } from './move-many.js'
import { MoveOne } from './move-one.js'
import { Wizard, useStep } from './wizard.js'

/** @param {{ query: URLSearchParams }} props */
export function Move({ query }) {
  const cluster = useCluster()
  const { work } = useStep()
  const machines = query.getAll('machines').flatMap(name => cluster.machines.get(name) ?? []).filter(machine => work || isOn(machine))
  if (machines.length === 1) return h(MoveOne, { key: nameOf(machines[0]), machine: machines[0] })
  if (machines.length) return h(MoveMany, { machines })
  const show = () => h('p', cluster.status ? 'None of the selected VMs is running.' : 'Loading…')
  return h(Wizard, { title: 'Migrate', cancel: pageOf('machines'), steps: [{ title: 'Destination', isReady: false, show }] })
}
