import { h, together, useState } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isOn, machinesByOwner, memoryOf, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { needsRestartToDrain } from '../state/passthrough.js'
import { useCluster } from '../state/store.js'
import { counted, listed, mebibytes } from '../words/numbers.js'
import { drainLabel } from '../words/policy.js'
import { ShellLine, Wizard } from './wizard.js'

/**
 * Moves every machine away from a node, and then goes to the node's page, which shows how they leave.
 * @param {{ name: string }} props
 */
export function Drain({ name }) {
  const cluster = useCluster()
  const machines = (machinesByOwner(cluster).get(name) ?? []).filter(isOn)
  const others = [...cluster.nodes.values()].filter(node => node.name !== name && node.state === 'up' && node.facts)
  const [restarts, setRestarts] = useState(false)
  const restarted = machines.filter(needsRestartToDrain).map(nameOf)
  const drain = async () => {
    if (await order(`Draining ${name}`, 'POST', route('nodes', name, 'pause'), { drain: true, restartsVMs: restarts || undefined })) go(pageOf('nodes', name))
  }
  return h(Wizard, {
    title: `Drain ${name}`, cancel: pageOf('nodes', name),
    steps: [{
      title: 'Confirmation', word: `Drain ${name}`, next: drain, isReady: restarts || restarted.length === 0,
      show: () => together(
        h(Forecast, { name, machines, others }),
        restarted.length > 0 && h(CheckField, {
          label: `Shut down and restart ${listed(restarted.map(vmLabel))}`, isOn: restarts, set: setRestarts,
          hint: `A VM with host devices cannot migrate. Without a free device on another node, it stays off until you resume ${name}.`,
        }),
        h(ShellLine, { command: `apus node pause ${name} --drain${restarts ? ' --restart-vms' : ''}` })),
    }],
  })
}

/** @param {{ name: string, machines: VMStatus[], others: NodeStatus[] }} props */
function Forecast({ name, machines, others }) {
  const free = others.reduce((sum, node) => sum + capacityOf(node), 0)
  const stuck = machines.filter(machine => !needsRestartToDrain(machine) && reasonToStay(machine, others)).map(nameOf)
  /** @param {VMStatus} machine */
  const actionOf = machine => needsRestartToDrain(machine) ? 'Shut down and restart' : reasonToStay(machine, others) ?? drainLabel(machine.policy)
  return together(
    h('p', machines.length
      ? `${counted(machines.length, 'VM')} with ${mebibytes(memoryOf(machines))} will be drained from ${name}. The other nodes have ${mebibytes(free)} free. `
      : `No VMs are running on ${name}. `,
      'The node is then paused: it keeps its vote, but accepts no VMs until you resume it.'),
    stuck.length > 0 && h('p.warning', `No other node can run ${listed(stuck.map(vmLabel))}, which will stay on ${name}.`),
    machines.length > 0 && table({
      name: `drain plan of ${name}`, className: 'is-small', rows: machines,
      record: machine => ({ VM: vmLabel(nameOf(machine)), 'Memory (MiB)': memoryOf([machine]), Action: actionOf(machine) }),
    },
      heads({ VM: '', Memory: 'number', Action: '' }),
      h('tbody', machines.map(machine => h('tr', { key: nameOf(machine) },
        h('th', { scope: 'row' }, vmLabel(nameOf(machine))),
        h('td.number', mebibytes(memoryOf([machine]))),
        h('td', actionOf(machine)))))))
}

/** @param {VMStatus} machine @param {NodeStatus[]} others */
function reasonToStay({ policy, dynamicMemory, machine: { definition } }, others) {
  if (policy?.departure === 'stop') return undefined
  const allowed = others.filter(node => !policy?.possibleOwners.length || policy.possibleOwners.includes(node.name))
  if (!allowed.length) return 'Stays: no other possible owner is available'
  const needed = dynamicMemory ? Math.min(dynamicMemory.assignedMiB, dynamicMemory.demandMiB ?? Infinity) : definition.memoryMiB
  return allowed.some(node => capacityOf(node) >= needed) ? undefined : 'Stays: no other node has enough free memory'
}

/**
 * The free and the reclaimable memory of a node, in MiB.
 * @param {NodeStatus} node
 */
const capacityOf = ({ facts }) => (facts?.memoryAvailableMiB ?? 0) + (facts?.memoryReclaimableMiB ?? 0)
