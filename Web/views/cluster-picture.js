import { h, together } from '../parts/element.js'
import { ConditionSign, Sign } from '../parts/sign.js'
import { Spark } from '../parts/spark.js'
import { pageOf } from '../state/address.js'
import { isOn, machinesByOwner, memoryOf, movesUnderWay, nameOf } from '../state/machines.js'
import { impactOf } from '../state/protection.js'
import { nodeCondition } from '../words/conditions.js'
import { counted, mebibytes, outOf, percent } from '../words/numbers.js'
import { Impact } from './protection.js'

/**
 * Nodes, witness and votes, and what each loss would do.
 * @param {{ cluster: Cluster, status: ClusterStatusReport }} props
 */
export const ClusterPicture = ({ cluster, status }) =>
  h('ul.picture', { style: { '--nodes': status.nodes.length } },
    status.nodes.map(member => h(NodeColumn, { key: member.name, member, cluster })),
    h(WitnessColumn, { status }))

/** @param {{ member: ClusterMemberLine, cluster: Cluster }} props */
function NodeColumn({ member, cluster }) {
  const { name, isPresent, isCoordinator } = member
  const node = cluster.nodes.get(name) ?? { name, address: '', isCoordinator, state: member.state }
  const is = nodeCondition(node, cluster)
  const load = isPresent ? cluster.load.get(name) : undefined
  const machines = (machinesByOwner(cluster).get(name) ?? []).filter(machine => isOn(machine) || !isPresent)
  const arriving = [...movesUnderWay(cluster).values()].filter(task => task.node === name)
    .flatMap(task => cluster.machines.get(task.subject) ?? []).filter(machine => machine.owner !== name)
  const isOnlyNode = cluster.status?.nodes.length === 1
  const total = node.facts?.memoryTotalMiB
  const used = mebibytes(memoryOf(machines))
  const details = [is.word, isCoordinator && 'coordinator'].filter(Boolean).join(', ')
  return h('li.voter', { className: !isPresent && 'is-away' },
    h('div.seat', h(Sign, { name: is.sign, tone: is.tone, word: member.votes ? 'Has a vote' : 'Has no vote' })),
    h('div',
      h('h2', h('a', { href: pageOf('nodes', name) }, name)),
      h('p.small', { className: is.tone === 'good' ? 'quiet' : is.tone }, details)),
    h(Rack, { node: name, machines, arriving, total: total ?? 0, isAbsent: !isPresent }),
    h('div.load',
      h('p', h('b', total ? outOf(used, mebibytes(total)) : used), `${machines.length} ${isPresent ? 'running' : 'assigned'}`),
      load && h(Spark, { values: load.history, top: 1, label: `CPU usage of ${name} in the last hour` }),
      load && h('p', h('b', `CPU ${percent(load.cpu)}`), 'last hour')),
    h('div.then', isPresent || member.state === 'isolated' ? h(Impact, { impact: impactOf(name, cluster), isOnlyNode }) : together(
      h('b', h(ConditionSign, { is }), is.word),
      h('small', machines.length ? `${counted(machines.length, 'VM')} waiting for failover` : 'No VMs remain on this node'))))
}

/** Of a node's memory. Machines with less would be lines that nobody can tell apart, and are drawn as one block. */
const smallestPart = 1 / 50

/**
 * A node's memory with its machines, the largest first.
 * @param {{ node: string, machines: VMStatus[], arriving: VMStatus[], total: number, isAbsent: boolean }} props total: in MiB
 */
function Rack({ node, machines, arriving, total, isAbsent }) {
  const least = smallestPart * (total || memoryOf(machines))
  const small = machines.filter(machine => memoryOf([machine]) < least && machine.state !== 'migrating')
  const single = small.length > 1 ? machines.filter(machine => !small.includes(machine)) : machines
  return h('div.rack',
    single.map(machine => h(Block, {
      key: nameOf(machine), machine, className: isAbsent ? 'is-absent' : machine.state === 'migrating' ? 'is-leaving' : '',
    })),
    small.length > 1 && h(SmallOnes, { node, machines: small, isAbsent }),
    arriving.map(machine => h(Block, { key: nameOf(machine), machine, className: 'is-arriving' })),
    h('i', { style: { '--part': Math.max(0, total - memoryOf([...machines, ...arriving])) } }))
}

/** @param {{ node: string, machines: VMStatus[], isAbsent: boolean }} props */
function SmallOnes({ node, machines, isAbsent }) {
  const memory = memoryOf(machines)
  const title = `${counted(machines.length, 'small VM')}, ${mebibytes(memory)}`
  return h('a', {
    href: `${pageOf('machines')}?node=${encodeURIComponent(node)}`, className: isAbsent && 'is-absent', title, 'aria-label': title,
    style: { '--part': memory },
  }, h('span', h('b', `${machines.length} small VMs`), h('small', mebibytes(memory).replace(' GiB', ''))))
}

/** @param {{ machine: VMStatus, className: string }} props */
function Block({ machine, className }) {
  const { name, memoryMiB } = machine.machine.definition
  const title = `${name}, ${mebibytes(memoryMiB)}${{ 'is-leaving': ', outgoing migration', 'is-arriving': ', incoming migration' }[className] ?? ''}`
  return h('a', { href: pageOf('machines', name), className, title, 'aria-label': title, style: { '--part': memoryMiB } },
    h('span', h('b', name), h('small', className === 'is-arriving' ? 'incoming' : mebibytes(memoryMiB).replace(' GiB', ''))))
}

/** @param {{ status: ClusterStatusReport }} props */
function WitnessColumn({ status }) {
  const { witness, votesPresent, votesTotal, votesNeeded } = status
  const isHere = witness?.condition === 'present'
  const hasVote = isHere && witness.votes > 0
  const isDegraded = !isHere || status.protection?.problems.some(problem => problem.kind === 'witness')
  const tone = witness?.condition === 'lost' ? 'bad' : isDegraded ? 'warning' : !status.protection?.witness ? 'unknown' : hasVote ? 'good' : 'quiet'
  return h('li.voter', { className: !witness ? 'is-none' : !isHere && 'is-away' },
    h('div.seat', witness && h(Sign, { name: 'witness', tone, word: hasVote ? 'Has a vote' : 'Has no vote' })),
    h('div', h('h2', 'Witness'), h('p.small.quiet', { title: witness?.description }, witnessState(status))),
    h('div.margins',
      h('h3', 'Votes'),
      h(Dots, { here: votesPresent, all: votesTotal, needed: votesNeeded, hasWitness: hasVote }),
      h('p', `${votesPresent} of ${votesTotal} present, ${votesNeeded} required.`)),
    h('div.then', isHere && h(Impact, { impact: status.protection?.witness })))
}

/** @param {ClusterStatusReport} status */
function witnessState({ witness, nodes }) {
  if (!witness) return nodes.length === 1 ? 'Not needed for one node' : 'None'
  if (witness.condition === 'present') {
    return [witness.holder ? `Held by ${witness.holder}` : 'Present', !witness.votes && 'currently no vote'].filter(Boolean).join(', ')
  }
  return witness.condition === 'lost' ? 'Unreachable' : 'In maintenance'
}

/**
 * Those that are needed, a line, those to spare. The sentence below says the same.
 * @param {{ here: number, all: number, needed: number, hasWitness?: boolean }} props
 */
const Dots = ({ here, all, needed, hasWitness }) => h('span.votes', { 'aria-hidden': true },
  Array.from({ length: all }, (_, index) => [
    index === needed && h('b', { key: 'line' }),
    h('i', { key: index, className: `${index >= here ? 'is-away' : ''} ${hasWitness && index === here - 1 ? 'is-witness' : ''}` }),
  ]))
