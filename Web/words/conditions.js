import { diskAge } from '../state/disks.js'
import { isIsolated } from '../state/machines.js'
import { faultsOfNode, problemsOfVolume } from '../state/protection.js'
import { duration } from './times.js'

/** @param {string} word @returns {Condition} */
export const good = word => ({ sign: 'good', tone: 'good', word })
/** @param {string} word @returns {Condition} */
export const warning = word => ({ sign: 'warning', tone: 'warning', word })
/** @param {string} word @returns {Condition} */
export const bad = word => ({ sign: 'bad', tone: 'bad', word })
/** @param {string} word @returns {Condition} */
export const unknown = word => ({ sign: 'unknown', tone: 'unknown', word })
/** @param {string} word @returns {Condition} */
export const moving = word => ({ sign: 'moving', tone: 'moving', word })
/** @param {string} word @returns {Condition} */
const paused = word => ({ sign: 'paused', tone: 'warning', word })
/** @param {string} word @returns {Condition} */
export const stopped = word => ({ sign: 'stopped', tone: 'quiet', word })
/** @param {string} word @returns {Condition} */
export const waiting = word => ({ sign: 'waiting', tone: 'quiet', word })

/** @param {Condition} is @param {{ ageSeconds?: number }} status @returns {Condition} */
const withAge = (is, { ageSeconds }) => ageSeconds === undefined ? is : { ...is, ageSeconds }

/**
 * The time since the last report, in whole seconds or larger units.
 * @param {number} seconds
 */
export const ageText = seconds => duration(Math.max(1, Math.round(seconds)) * 1000)

/**
 * A condition with its age: "Unknown for 45 s".
 * @param {Condition} is
 */
export const conditionText = ({ word, ageSeconds }) => ageSeconds === undefined ? word : `${word} for ${ageText(ageSeconds)}`

/** @type {Record<VMRunState, Condition>} */
const machineStates = {
  running: { sign: 'running', tone: 'good', word: 'Running' },
  starting: moving('Starting'),
  migrating: moving('Migrating'),
  incoming: moving('Migrating'),
  stopped: stopped('Stopped'),
  paused: paused('Paused'),
  'io-error': bad('I/O error'),
  crashed: bad('Crashed'),
  lost: bad('Memory lost'),
  unknown: unknown('Unknown'),
}

/**
 * @param {VMStatus} machine
 * @param {string} [order] what it was told to do and does just now: "Shutting down"
 */
export const machineCondition = (machine, order) =>
  order ? moving(order) : machine.machine.isIncomplete ? waiting('Incomplete')
    : machine.state === 'stopped' ? stoppedCondition(machine)
      : withAge(isIsolated(machine) ? warning('Isolated') : machineStates[machine.state], machine)

/**
 * Why a VM that is not known to run has no console, usage or power actions.
 * @param {VMStatus} machine
 */
export const inactiveReason = machine => isIsolated(machine) ? `${machine.owner} is isolated.`
  : machine.state === 'unknown' ? 'The state of the VM is unknown.' : 'The VM is not running.'

/** @param {VMStatus} machine */
const stoppedCondition = ({ replication, savedAt, machine }) => replication?.role === 'replica' ? waiting('Replica')
  : replication?.role === 'superseded' ? warning('Superseded') : savedAt ? stopped('Saved')
    : machine.definition.isTemplate ? stopped('Template') : machineStates.stopped

/** @type {Record<NodeState, Condition>} */
const nodeStates = {
  up: good('Up'), down: bad('Down'), paused: paused('Paused'), draining: moving('Draining'),
  isolated: warning('Isolated'), quarantined: warning('Quarantined'), evicted: stopped('Evicted'),
}

/** @param {NodeStatus} node @param {Cluster} cluster */
export function nodeCondition(node, cluster) {
  const { status, events } = cluster
  const member = status?.nodes.find(member => member.name === node.name)
  if (member?.state === 'isolated') return withAge(nodeStates.isolated, node)
  if (member && isAway(member)) return wasStopped(member, events) ? stopped('Stopped') : bad('Failed')
  if (!node.facts) return withAge(warning('Not responding'), node)
  const is = nodeStates[member?.state ?? node.state ?? 'up']
  const [fault] = faultsOfNode(node.name, cluster)
  if (is.tone !== 'good' || !fault) return is
  return fault.severity === 'unknown' ? unknown('Health unknown') : warning('Degraded')
}

/** @param {ClusterMemberLine} member */
const isAway = member => !member.isPresent || member.state === 'down'

/**
 * Whether a node that is away was stopped on purpose: the history says so.
 * @param {ClusterMemberLine} member
 * @param {ClusterEvent[]} events
 */
const wasStopped = (member, events) =>
  events.find(event => event.node === member.id && /^node-(lost|stopped|up)$/.test(event.kind))?.kind === 'node-stopped'

/**
 * The condition of a volume. Its problems come from the server.
 * @param {{ label: string, disk?: SharedDiskStatus }} volume disk: absent if the node has not read it
 * @param {Cluster} cluster
 * @returns {Condition}
 */
export function volumeCondition({ label, disk }, cluster) {
  if (disk?.volumeState === 'unused') return stopped('Not used')
  const severities = problemsOfVolume(label, cluster).map(problem => problem.severity)
  // Without a disk, the delay counts only from the time when the page was opened.
  const ageSeconds = disk && diskAge(disk, cluster)
  if (severities.includes('critical')) return withAge(bad(disk && ageSeconds === undefined ? 'Critical' : 'Unreachable'), { ageSeconds })
  if (!disk || ageSeconds !== undefined) return withAge(unknown('Unknown'), { ageSeconds })
  if (severities.length > 0) return warning('Degraded')
  return disk.volumeState === 'draining' ? moving('Draining') : good('Online')
}

/**
 * Whether a node reaches a disk. A node keeps listing a disk that has stopped responding, so its problems and the age of the data count too.
 * @param {NodeStatus} node
 * @param {SharedDiskStatus} disk
 * @param {Cluster} cluster
 * @returns {Condition}
 */
export function accessOf({ name, facts }, disk, cluster) {
  const { id, content } = disk
  if (!facts) return unknown('Unknown')
  const problems = 'clusterSharedVolume' in content ? problemsOfVolume(content.clusterSharedVolume.label, cluster) : []
  if (!facts.disks.includes(id)) return { sign: 'none', tone: 'bad', word: 'No access' }
  const isInDoubt = diskAge(disk, cluster) !== undefined || problems.some(({ kind, node }) => kind === 'storage' && node === name)
  return isInDoubt ? unknown('Unknown') : { sign: 'direct', tone: 'good', word: 'Direct' }
}

/** @type {Record<ClusterEventSeverity, Condition>} */
export const severities = { information: { sign: 'info', tone: 'quiet', word: '' }, warning: warning('Warning'), error: bad('Error') }

/** @type {Record<Verdict, Condition>} */
export const verdicts = {
  pass: good('Pass'), warning: warning('Warning'), failure: bad('Failure'), cancelled: stopped('Canceled'),
  'not-applicable': { sign: 'dash', tone: 'quiet', word: 'Not applicable' },
}

const outcomes = { done: good('Done'), failed: bad('Failed'), cancelled: stopped('Canceled') }

/** @param {ClusterTask} task */
export const taskCondition = task => task.outcome ? outcomes[task.outcome] : moving('In progress')
