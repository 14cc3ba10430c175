/** @type {Cluster} */
export const emptyCluster = {
  nodes: new Map(), machines: new Map(), disks: new Map(), tasks: new Map(), load: new Map(), events: [],
  delayed: [], awaited: [],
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
  const delayed = changes.delayed ?? cluster.delayed
  // The first line has no entries for a source that has never replied. An empty source ends its delay without any entries.
  const awaited = delayed.map(({ source }) => source)
    .filter(source => source !== 'cluster' && !changes[source]?.length && (!cluster.status || cluster.awaited.includes(source)))
  return {
    status, delayed, awaited,
    nodes: merge(cluster.nodes, changes.nodes, node => node.name, evicted),
    machines: merge(cluster.machines, changes.machines, machine => machine.machine.definition.name, gone.machines),
    disks: merge(cluster.disks, changes.disks, disk => disk.id, gone.disks),
    tasks: merge(cluster.tasks, changes.tasks, task => task.id, gone.tasks),
    load: merge(cluster.load, changes.load, load => load.node, [...evicted, ...absent]),
    events: changes.events ? withEvents(cluster.events, changes.events) : cluster.events,
  }
}

/**
 * Whether a source has delivered data. Until then, an empty list does not mean that there is nothing.
 * @param {Cluster} cluster
 * @param {DataSource} source
 */
export const isLoaded = ({ status, awaited }, source) => Boolean(status) && !awaited.includes(source)

/**
 * The age of the data of a source in seconds; undefined if the data is current.
 * @param {Cluster} cluster
 * @param {DataSource} source
 */
export const delayOf = ({ delayed }, source) => delayed.find(delay => delay.source === source)?.ageSeconds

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
function withEvents(known, more) {
  const byID = new Map([...known, ...more].map(event => [event.id, event]))
  return [...byID.values()].sort((a, b) => b.id - a.id).slice(0, eventsKept)
}
