import { isIsolated } from '../state/machines.js'
import { faultsOfNode } from '../state/protection.js'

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
    : machine.state === 'stopped' ? stoppedCondition(machine) : isIsolated(machine) ? warning('Isolated') : machineStates[machine.state]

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
  if (member?.state === 'isolated') return nodeStates.isolated
  if (member && isAway(member)) return wasStopped(member, events) ? stopped('Stopped') : bad('Failed')
  if (!node.facts) return warning('Not responding')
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
