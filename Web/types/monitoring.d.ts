// The age of the data in the stream of changes.

/** A part of the cluster state that the node polls on its own. */
type DataSource = 'cluster' | 'nodes' | 'machines' | 'disks' | 'tasks' | 'load' | 'events'

/** A source whose data is older than it should be. */
interface Delay { source: DataSource, ageSeconds: number }

interface Changes {
  delayed?: Delay[]  // replaces the previous list; absent if that is unchanged
}

interface Cluster {
  delayed: Delay[]
  awaited: DataSource[]  // the sources that have not delivered any data yet
}
