// Lookups in the server's protection report. The console derives no verdict of its own, and shows a missing entry as unknown.
import { hasFault, nameOf, remembered } from './machines.js'

/** @type {ProtectionStatus} */
const notReported = { state: 'unknown', reason: 'The cluster has not reported this yet.' }

const byVM = remembered(cluster => cluster.status?.protection?.machines ?? null, vms => new Map(vms?.map(vm => [vm.name, vm])))

/** @param {VMStatus} machine @param {Cluster} cluster @returns {VMProtection} */
export const protectionOf = (machine, cluster) =>
  byVM(cluster).get(nameOf(machine)) ?? { name: nameOf(machine), failover: notReported, backup: notReported, replica: notReported }

/**
 * The effect of the failure of a node.
 * @param {string} node
 * @param {Cluster} cluster
 */
export const impactOf = (node, { status }) => status?.protection?.nodes.find(impact => impact.node === node)

/** @param {string} node @param {Cluster} cluster */
export const problemsOfNode = (node, { status }) => status?.protection?.problems.filter(problem => problem.node === node) ?? []

/**
 * The problems that affect a volume, the most severe first.
 * @param {string} label
 * @param {Cluster} cluster
 */
export const problemsOfVolume = (label, { status }) => status?.protection?.problems.filter(problem => problem.volumes?.includes(label)) ?? []

/**
 * The problems of the node itself, the most severe first. A failover problem names the VM's owner, but its cause is elsewhere.
 * @param {string} node
 * @param {Cluster} cluster
 */
export const faultsOfNode = (node, cluster) => problemsOfNode(node, cluster).filter(problem => problem.kind !== 'failover')

const affectedVMs = remembered(cluster => cluster.status?.protection?.problems ?? null,
  problems => new Set(problems?.flatMap(problem => problem.machines)))

/**
 * Whether the VM has a fault or a problem with its protection.
 * @param {VMStatus} machine
 * @param {Cluster} cluster
 */
export const needsAttention = (machine, cluster) => hasFault(machine) || affectedVMs(cluster).has(nameOf(machine))
