import { wasStopped } from '../words/conditions.js'
import { counted, listed, some } from '../words/numbers.js'
import { isOn, machinesByOwner, memoryOf } from './machines.js'

/**
 * What may fail next, in one sentence: votes and room for machines, and the smaller of the two.
 * @param {Cluster} cluster
 * @returns {{ tone: Tone, sentence: string }}
 */
export function outlook({ status, events }) {
  if (!status) return { tone: 'unknown', sentence: '' }
  if (!status.isOpen) return { tone: 'bad', sentence: status.tolerance || status.configuration }
  const away = status.nodes.filter(node => !node.isPresent && !wasStopped(node, events))
  /** @param {ClusterMemberLine[]} nodes @param {string} word */
  const sentenceAbout = (nodes, word) =>
    nodes.length ? `${listed(nodes.map(node => node.name))} ${nodes.length === 1 ? 'is' : 'are'} ${word}. ` : ''
  const lost = sentenceAbout(away.filter(node => node.state !== 'isolated'), 'lost')
    + sentenceAbout(away.filter(node => node.state === 'isolated'), 'isolated')
  const [votes] = status.tolerance.split(/(?<=\.) /)
  const shortage = shortageOf(status.shortages ?? [])
  const isTight = fatalVoters(status).length > 0
  return { tone: lost || shortage || isTight ? 'warning' : 'good', sentence: lost + (shortage && !isTight ? shortage : votes) }
}

/** @param {NodeShortage[]} shortages */
function shortageOf(shortages) {
  const worst = [...shortages].sort((a, b) => b.count - a.count)[0]
  if (worst?.reason) return `If ${worst.node} fails, no other node can run ${some(worst.machines, worst.count)}.`
  return worst && `If ${worst.node} is lost, no other node has room for ${some(worst.machines, worst.count)}.`
}

/**
 * Those whose loss alone would stop the cluster.
 * @param {ClusterStatusReport} status
 * @returns {(ClusterMemberLine | ClusterWitnessLine)[]}
 */
function fatalVoters({ votesPresent, votesNeeded, nodes, witness }) {
  const present = [...nodes.filter(node => node.isPresent), ...witness?.condition === 'present' ? [witness] : []]
  return present.filter(voter => voter.votes > votesPresent - votesNeeded)
}

/**
 * What the loss of a node, or of the witness, would do.
 * @param {Cluster} cluster
 * @param {ClusterMemberLine | ClusterWitnessLine} voter
 * @returns {{ may: boolean, tone: Tone, word: string, then: string }}
 */
export function lossOf(cluster, voter) {
  const { status } = cluster
  if (!status?.isOpen) return { may: false, tone: 'unknown', word: 'No quorum', then: status?.isIsolated ? 'VMs keep running' : 'Nothing runs without it' }
  if (fatalVoters(status).includes(voter)) {
    return { may: false, tone: 'bad', word: 'Must not fail', then: 'The cluster would stop' }
  }
  if (!('name' in voter)) return { may: true, tone: 'good', word: 'May fail', then: 'No machine notices' }
  const short = status.shortages?.find(shortage => shortage.node === voter.name)
  if (short) return { may: false, tone: 'warning', word: 'Should not fail', then: short.reason ? `No other node can run ${counted(short.count, 'VM')}` : `No room for ${counted(short.count, 'machine')}` }
  const machines = (machinesByOwner(cluster).get(voter.name) ?? []).filter(isOn).length
  return { may: true, tone: 'good', word: 'May fail', then: machines ? `${machines} restart elsewhere` : 'No machine runs there' }
}

/**
 * What gives the machines of a lost node room: most of all, the nodes that there are.
 * @param {ClusterMemberLine[]} nodes
 */
export function roomCure(nodes) {
  const resting = nodes.filter(node => node.isPresent && ['paused', 'draining', 'quarantined'].includes(node.state)).map(node => node.name)
  const away = nodes.filter(node => !node.isPresent).map(node => node.name)
  if (resting.length) return `Resume ${listed(resting)}, which ${resting.length === 1 ? 'takes' : 'take'} no machines now.`
  return away.length ? `Bring ${listed(away)} back.` : 'Add memory or a node, or stop what is not needed.'
}

/**
 * How many nodes take machines, and how many of them would have memory for all that run.
 * @param {Cluster} cluster
 */
export function roomForMachines(cluster) {
  const taking = [...cluster.nodes.values()].filter(node => node.facts && node.state === 'up')
  const smallestFirst = taking.map(node => node.facts?.memoryTotalMiB ?? 0).sort((a, b) => a - b)
  let left = memoryOf([...cluster.machines.values()].filter(isOn))
  const last = smallestFirst.findIndex(size => (left -= size) <= 0)
  return { taking: taking.length, needed: last === -1 ? taking.length + 1 : last + 1 }
}

/**
 * What happens to a VM if its node fails, according to the server's placement rule.
 * @param {VMStatus} machine
 * @param {ClusterStatusReport | undefined} status
 */
export function failoverOf(machine, status) {
  if (!isOn(machine)) return 'Stays off while it is stopped'
  if (!status?.failoverObstacles) return 'Not known yet'
  const obstacle = status.failoverObstacles.find(one => one.machine === machine.machine.definition.name)
  return obstacle ? `Stays off. ${obstacle.reason}` : 'Restarts on another node'
}
