/** @type {Cluster} */
export const emptyCluster = {
  nodes: new Map(), machines: new Map(), disks: new Map(), tasks: new Map(), load: new Map(), events: [],
}

const eventsKept = 2000

/**
 * The cluster after a line of changes. What the line does not name stays the same value, so that views of it need not be drawn.
 * @param {Cluster} cluster
 * @param {Changes} changes
 * @returns {Cluster}
 */
export function fold(cluster, changes) {
  const { gone = {} } = changes
  const status = changes.cluster ?? cluster.status
  const members = changes.cluster && new Set(changes.cluster.nodes.map(node => node.name))
  const evicted = members ? [...cluster.nodes.keys()].filter(name => !members.has(name)) : []
  // The last measurement of an unreachable node must not appear as current.
  const absent = status?.nodes.filter(node => !node.isPresent && cluster.load.has(node.name)).map(node => node.name) ?? []
  return {
    status,
    nodes: merge(cluster.nodes, changes.nodes, node => node.name, evicted),
    machines: merge(cluster.machines, changes.machines, machine => machine.machine.definition.name, gone.machines),
    disks: merge(cluster.disks, changes.disks, disk => disk.id, gone.disks),
    tasks: merge(cluster.tasks, changes.tasks, task => task.id, gone.tasks),
    load: merge(cluster.load, changes.load, load => load.node, [...evicted, ...absent]),
    events: changes.events ? withEvents(cluster.events, changes.events) : cluster.events,
  }
}

/**
 * @template T
 * @param {Map<string, T>} known
 * @param {T[]} items take the place of those with the same key
 * @param {(item: T) => string} key
 * @param {string[]} gone
 */
function merge(known, items = [], key, gone = []) {
  if (!items.length && !gone.length) return known
  const merged = new Map(known)
  for (const name of gone) merged.delete(name)
  for (const item of items) merged.set(key(item), item)
  return merged
}

/**
 * Newest first, each once.
 * @param {ClusterEvent[]} known
 * @param {ClusterEvent[]} more
 */
export function withEvents(known, more) {
  const byID = new Map([...known, ...more].map(event => [event.id, event]))
  return [...byID.values()].sort((a, b) => b.id - a.id).slice(0, eventsKept)
}
