import { nameProblem, shownName, unusedName } from '../words/names.js'
import { byName } from '../words/numbers.js'

/**
 * The identifier of a VM, for keys, URLs and commands.
 * @param {VMStatus} machine
 */
export const nameOf = machine => machine.machine.definition.name

/**
 * The name of a VM as its user typed it.
 * @param {VMStatus} machine
 */
export const displayNameOf = machine => shownName(machine.machine.definition)

/** @param {VMStatus} machine */
export const isTemplate = machine => machine.machine.definition.isTemplate === true

/**
 * Whether the VM is stopped. A template has that state, but does not count as stopped.
 * @param {VMStatus} machine
 */
export const isStopped = machine => machine.state === 'stopped' && !isTemplate(machine)

/**
 * Whether it takes memory and processors on its node.
 * @param {VMStatus} machine
 */
export const isOn = machine => !['stopped', 'crashed', 'lost', 'unknown'].includes(machine.state)

/**
 * Whether the run state of the VM is a fault.
 * @param {VMStatus} machine
 */
export const hasFault = machine => ['io-error', 'crashed', 'lost', 'unknown'].includes(machine.state)

/**
 * Whether the VM's owner is isolated from this node. The VM keeps running there, but its state cannot be queried.
 * @param {VMStatus} machine
 */
export const isIsolated = machine => machine.state === 'unknown' && machine.ownerState === 'isolated'

/** @param {VMStatus} machine */
export const isMoving = machine => ['migrating', 'incoming'].includes(machine.state)

/** @param {VMStatus[]} machines */
export const memoryOf = machines => machines.reduce((sum, machine) => sum + (machine.dynamicMemory?.assignedMiB ?? machine.machine.definition.memoryMiB), 0)

/** @param {VMStatus} machine */
export const diskBytes = machine => machine.machine.definition.disks.reduce((sum, disk) => sum + disk.byteCount, 0)

/**
 * A name that no machine has: as it was wished, or with a number.
 * @param {string} name
 * @param {Cluster} cluster
 */
export const freeName = (name, cluster) => unusedName(name, definitionsOf(cluster))

/**
 * Why a VM cannot have a name.
 * @param {string} name
 * @param {Cluster} cluster
 * @param {string} [own] the identifier of the VM that is renamed
 */
export const vmNameProblem = (name, cluster, own) => nameProblem(name, definitionsOf(cluster).filter(other => other.name !== own))

/** @param {Cluster} cluster */
const definitionsOf = ({ machines }) => [...machines.values()].map(({ machine }) => machine.definition)

/**
 * Sorted by name, and the same list for the same machines.
 * @param {Cluster} cluster
 * @returns {VMStatus[]}
 */
export const sortedMachines = remembered(cluster => cluster.machines, machines =>
  [...machines.values()].sort((a, b) => byName(displayNameOf(a), displayNameOf(b))))

/** @param {Cluster} cluster @returns {Map<string, VMStatus[]>} the machines of each node, the largest first */
export const machinesByOwner = remembered(cluster => cluster.machines, machines => {
  /** @type {Map<string, VMStatus[]>} */
  const owners = new Map()
  for (const machine of [...machines.values()].sort((a, b) => memoryOf([b]) - memoryOf([a]) || byName(nameOf(a), nameOf(b)))) {
    const owner = machine.owner ?? ''
    owners.set(owner, [...owners.get(owner) ?? [], machine])
  }
  return owners
})

/** @param {Cluster} cluster @returns {Map<string, MachineLoad>} */
export const machineLoads = remembered(cluster => cluster.load, load =>
  new Map([...load.values()].flatMap(node => node.machines).map(machine => [machine.name, machine])))

/**
 * Migrations under way, by machine.
 * @param {Cluster} cluster
 * @returns {Map<string, ClusterTask>}
 */
export const movesUnderWay = remembered(cluster => cluster.tasks, tasks =>
  new Map([...tasks.values()].filter(task => task.kind === 'migration' && !task.outcome).map(task => [task.subject, task])))

/**
 * The API has no field for the operation of a task, so it is read from the title. With any other title, the console shows the run
 * state of the VM instead.
 */
const orders = ['Starting', 'Shutting down', 'Powering off', 'Deleting', 'Restarting', 'Resetting', 'Pausing', 'Resuming', 'Saving', 'Reverting']

/**
 * What machines were told to do and do just now, by their names: "Shutting down".
 * @param {Cluster} cluster
 * @returns {Map<string, string>}
 */
export const ordersUnderWay = remembered(cluster => cluster.tasks, tasks => new Map([...tasks.values()].flatMap(({ title, subject, outcome }) => {
  const word = outcome ? undefined : orders.find(order => title === `${order} ${subject}`)
  return word ? [/** @type {[string, string]} */ ([subject, word])] : []
})))

/**
 * Keeps the last result for as long as what it comes from stays the same.
 * @template S, T
 * @param {(cluster: Cluster) => S} source
 * @param {(value: S) => T} make
 * @returns {(cluster: Cluster) => T}
 */
export function remembered(source, make) {
  /** @type {{ from: S, result: T } | undefined} */
  let last
  return cluster => {
    const from = source(cluster)
    if (last?.from !== from) last = { from, result: make(from) }
    return last.result
  }
}

/**
 * Whether the VM had its name at that time. Earlier records with the name are about another VM.
 * @param {VMStatus} machine
 * @param {string | number} [time] absent for now
 */
export const hadName = ({ namedAt }, time) => !namedAt || time === undefined || new Date(time) >= new Date(namedAt)

/**
 * The IP addresses that the guest reports for the VM's own adapters, without prefix lengths.
 * @param {VMStatus} machine
 */
export const guestAddresses = ({ guest, machine: { definition } }) => (guest?.interfaces ?? [])
  .filter(({ mac }) => definition.interfaces.some(adapter => adapter.mac === mac))
  .flatMap(({ addresses }) => addresses.map(address => address.split('/')[0]))
