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
  const lost = sentenceAbout(away.filter(node => node.state !== 'isolated'), 'unreachable')
    + sentenceAbout(away.filter(node => node.state === 'isolated'), 'isolated')
  const shortage = shortageOf(status.shortages ?? [])
  const isTight = fatalVoters(status).length > 0
  const tolerance = shortage && !isTight ? shortage : toleranceOf(status)
  return { tone: lost || shortage || isTight ? 'warning' : 'good', sentence: `Quorum: OK. ${lost}${tolerance}` }
}

/**
 * How many simultaneous failures the quorum survives, from the vote counts.
 * @param {ClusterStatusReport} status
 */
function toleranceOf(status) {
  const critical = fatalVoters(status).map(voter => 'name' in voter ? voter.name : 'the witness')
  if (critical.length) return `The cluster loses quorum if ${listed(critical, 'or')} fails.`
  let spare = status.votesPresent - status.votesNeeded
  // In the worst case, the voters with the most votes fail first.
  const votes = presentVoters(status).map(voter => voter.votes).sort((a, b) => b - a)
  const count = votes.filter(vote => vote > 0 && (spare -= vote) >= 0).length
  return `Can tolerate ${count === 1 ? 'one failure' : `${count} failures`}.`
}

/** @param {NodeShortage[]} shortages */
function shortageOf(shortages) {
  const worst = [...shortages].sort((a, b) => b.count - a.count)[0]
  if (worst?.reason) return `If ${worst.node} fails, no other node can run ${some(worst.machines, worst.count)}.`
  return worst && `If ${worst.node} fails, no other node has enough free memory for ${some(worst.machines, worst.count)}.`
}

/**
 * Those whose loss alone would stop the cluster.
 * @param {ClusterStatusReport} status
 * @returns {(ClusterMemberLine | ClusterWitnessLine)[]}
 */
const fatalVoters = status => presentVoters(status).filter(voter => voter.votes > status.votesPresent - status.votesNeeded)

/**
 * The nodes and the witness that are reachable.
 * @param {ClusterStatusReport} status
 * @returns {(ClusterMemberLine | ClusterWitnessLine)[]}
 */
const presentVoters = ({ nodes, witness }) => [...nodes.filter(node => node.isPresent), ...witness?.condition === 'present' ? [witness] : []]

/**
 * What the loss of a node, or of the witness, would do.
 * @param {Cluster} cluster
 * @param {ClusterMemberLine | ClusterWitnessLine} voter
 * @returns {{ may: boolean, tone: Tone, word: string, then: string }}
 */
export function lossOf(cluster, voter) {
  const { status } = cluster
  if (!status?.isOpen) {
    return { may: false, tone: 'unknown', word: 'No quorum', then: status?.isIsolated ? 'VMs keep running' : 'VMs cannot run without quorum' }
  }
  if (fatalVoters(status).includes(voter)) {
    return { may: false, tone: 'bad', word: 'Failure not tolerated', then: 'The cluster would lose quorum' }
  }
  if (!('name' in voter)) return { may: true, tone: 'good', word: 'Failure tolerated', then: 'No VMs would be affected' }
  const short = status.shortages?.find(shortage => shortage.node === voter.name)
  if (short) {
    const then = `${short.reason ? 'No other node can run' : 'Not enough free memory for'} ${counted(short.count, 'VM')}`
    return { may: false, tone: 'warning', word: 'Failover at risk', then }
  }
  const machines = (machinesByOwner(cluster).get(voter.name) ?? []).filter(isOn).length
  return { may: true, tone: 'good', word: 'Failure tolerated', then: machines ? `${counted(machines, 'VM')} would fail over` : 'No running VMs' }
}

/**
 * What gives the machines of a lost node room: most of all, the nodes that there are.
 * @param {ClusterMemberLine[]} nodes
 */
export function roomCure(nodes) {
  const resting = nodes.filter(node => node.isPresent && ['paused', 'draining', 'quarantined'].includes(node.state)).map(node => node.name)
  const away = nodes.filter(node => !node.isPresent).map(node => node.name)
  if (resting.length) return `Resume ${listed(resting)}, which currently ${resting.length === 1 ? 'accepts' : 'accept'} no VMs.`
  return away.length ? `Bring ${listed(away)} back online.` : 'Add memory or a node, or stop VMs that you do not need.'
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
  if (!isOn(machine)) return 'Stays off (the VM is stopped)'
  if (!status?.failoverObstacles) return 'Not known yet'
  const obstacle = status.failoverObstacles.find(one => one.machine === machine.machine.definition.name)
  return obstacle ? `Stays off. ${obstacle.reason}` : 'Restarts on another node'
}
