import { h, together } from '../parts/element.js'
import { ConditionSign, Sign } from '../parts/sign.js'
import { Spark } from '../parts/spark.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { isOn, machinesByOwner, memoryOf, movesUnderWay } from '../state/machines.js'
import { impactOf } from '../state/protection.js'
import { hidesQuorum } from '../state/setup.js'
import { conditionText, nodeCondition } from '../words/conditions.js'
import { counted, mebibytes, outOf, percent } from '../words/numbers.js'
import { Impact } from './protection.js'

/**
 * Nodes, witness and votes, and what each loss would do.
 * @param {{ cluster: Cluster, status: ClusterStatusReport }} props
 */
export const ClusterPicture = ({ cluster, status }) =>
  h('ul.picture', { style: { '--nodes': status.nodes.length } },
    status.nodes.map(member => h(NodeColumn, { key: member.name, member, cluster })),
    !hidesQuorum(cluster) && h(WitnessColumn, { status }))

/** @param {{ member: ClusterMemberLine, cluster: Cluster }} props */
function NodeColumn({ member, cluster }) {
  const { name, isPresent, isCoordinator } = member
  const node = cluster.nodes.get(name) ?? { name, address: '', isCoordinator, state: member.state }
  const is = nodeCondition(node, cluster)
  // The last figures of a member that does not respond must not appear as current.
  const isCurrent = isPresent && node.facts !== undefined
  const load = isCurrent ? cluster.load.get(name) : undefined
  const machines = (machinesByOwner(cluster).get(name) ?? []).filter(machine => isOn(machine) || !isCurrent)
  const arriving = [...movesUnderWay(cluster).values()].filter(task => task.node === name)
    .flatMap(task => cluster.machines.get(task.subject) ?? []).filter(machine => machine.owner !== name)
  const isOnlyNode = cluster.status?.nodes.length === 1
  const total = node.facts?.memoryTotalMiB
  const used = mebibytes(memoryOf(machines))
  // The node adds one value per minute after its service starts.
  const period = load && load.history.length < 60 ? `last ${Math.max(load.history.length, 1)} min` : 'last hour'
  const details = [conditionText(is), isCoordinator && !isOnlyNode && 'coordinator'].filter(Boolean).join(', ')
  return h('li.voter', { className: !isPresent && 'is-away' },
    h('div.seat', h(Sign, { name: is.sign, tone: is.tone, word: hidesQuorum(cluster) ? undefined : member.votes ? 'Has a vote' : 'Has no vote' })),
    h('div',
      h('h2', h('a', { href: pageOf('nodes', name) }, name)),
      h('p.small', { className: is.tone === 'good' ? 'quiet' : is.tone }, details)),
    h(Rack, { node: name, machines, arriving, total: total ?? 0, isAbsent: !isCurrent }),
    h('div.load',
      h('p', h('b', total ? outOf(used, mebibytes(total)) : used), `${machines.length} ${isCurrent ? 'running' : 'assigned'}`),
      load && h(Spark, { values: [...load.history, load.cpu], top: 1, label: `CPU usage of ${name} in the ${period}` }),
      load && h('p', h('b', `CPU ${percent(load.cpu)}`), period)),
    h('div.then', isPresent || member.state === 'isolated' ? h(Impact, { impact: impactOf(name, cluster), isOnlyNode }) : together(
      h('b', h(ConditionSign, { is }), is.word),
      h('small', machines.length ? `${counted(machines.length, 'VM')} waiting for failover` : 'No VMs remain on this node'))))
}

/** A node lists this many VMs by name, and all that are migrating. */
const namedLimit = 12

/**
 * A bar with the memory of a node, and below it the names of its VMs, the largest first. A name does not shrink with the size of its VM.
 * @param {{ node: string, machines: VMStatus[], arriving: VMStatus[], total: number, isAbsent: boolean }} props total: in MiB
 */
function Rack({ node, machines, arriving, total, isAbsent }) {
  const named = machines.filter((machine, index) => index < namedLimit || machine.state === 'migrating')
  const others = machines.filter(machine => !named.includes(machine))
  const blocks = [
    ...named.map(machine => blockOf(machine, isAbsent ? 'is-absent' : machine.state === 'migrating' ? 'is-leaving' : '')),
    ...arriving.map(machine => blockOf(machine, 'is-arriving')),
  ]
  if (others.length) blocks.push({
    label: `${others.length} more`, title: `${counted(others.length, 'more VM')}, ${mebibytes(memoryOf(others))}`, memoryMiB: memoryOf(others),
    href: `${pageOf('machines')}?node=${encodeURIComponent(node)}`, className: isAbsent ? 'is-absent' : '',
  })
  return h('div.rack',
    h('div', { 'aria-hidden': true },
      blocks.map(({ label, title, className, memoryMiB }) => h('span', { key: label, title, className, style: { '--part': memoryMiB } })),
      h('i', { style: { '--part': Math.max(0, total - memoryOf([...machines, ...arriving])) } })),
    h('p', blocks.map(({ label, title, className, href }) => h('a', { key: label, href, className, title, 'aria-label': title }, label))))
}

/** @param {VMStatus} machine @param {string} className */
function blockOf(machine, className) {
  const { name, memoryMiB } = machine.machine.definition
  const title = `${vmLabel(name)}, ${mebibytes(memoryMiB)}${{ 'is-leaving': ', outgoing migration', 'is-arriving': ', incoming migration' }[className] ?? ''}`
  return { label: vmLabel(name), title, memoryMiB, href: pageOf('machines', name), className }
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
