import { h } from '../parts/element.js'
import { Sign } from '../parts/sign.js'
import { useCluster, useStore } from '../state/store.js'
import { delayText } from '../words/delays.js'

/** The banner that is shown on every page while the node responds, but some of its data is old. */
export function Delays() {
  const cluster = useCluster()
  const isLive = useStore(state => state.connection.isLive)
  if (!isLive || cluster.delayed.length === 0) return null
  const { headline, details } = delayText(cluster)
  return h('section.delays', { 'aria-label': 'Delayed data' },
    h(Sign, { name: 'unknown', tone: 'unknown' }),
    h('p', h('b', { role: 'status' }, headline), ` ${details} `, h('span.less', 'A node or a disk is slow to respond.')))
}
