import { clusterActions } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { ComplaintList, EventList } from '../parts/lists.js'
import { ConditionText } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { aboutCapacity, useCapacity } from '../state/capacity.js'
import { complaints } from '../state/complaints.js'
import { volumesOf } from '../state/disks.js'
import { hidesQuorum } from '../state/setup.js'
import { useCluster, useStore } from '../state/store.js'
import { good } from '../words/conditions.js'
import { counted } from '../words/numbers.js'
import { Acknowledgments } from './acknowledgments.js'
import { ClusterPicture } from './cluster-picture.js'
import { FirstSteps } from './first-steps.js'
import { OverviewCards } from './overview-cards.js'

const title = 'Cluster summary'
const eventsShown = 7
const problemsShown = 6

export function Overview() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const { status, nodes, machines, events } = cluster
  const capacity = useCapacity()
  if (!status) return h(Page, { title: 'Overview', actions: [] }, h('p.quiet', 'Loading…'))
  const toDo = [...complaints(cluster), ...aboutCapacity(capacity)]
  const acknowledgments = status.protection?.acknowledgments
  const sizes = [counted(nodes.size, 'node'), counted(machines.size, 'VM'), counted(volumesOf(cluster).length, 'volume')]
  return h(Page, {
    title: 'Overview', subject: `Cluster ${status.cluster}`, actions: clusterActions(cluster, session), shell: 'apus cluster status',
  },
    machines.size === 0 ? together(h(FirstSteps, { cluster }), h('h2.subhead', title))
      : h(Heading, { title, note: hidesQuorum(cluster) ? undefined : status.configuration }, h('p.aside', sizes.join(', '))),
    h(Problems, { items: toDo, hasAcknowledged: Boolean(acknowledgments) }),
    acknowledgments && h(Acknowledgments, { acknowledgments }),
    h(ClusterPicture, { cluster, status }),
    h(OverviewCards, { cluster }),
    h('section',
      h('h2.subhead', 'Recent events', h('a', { href: pageOf('events') }, 'All events')),
      h(EventList, { events: events.slice(0, eventsShown) })))
}

/** @param {{ items: import('../state/complaints.js').Complaint[], hasAcknowledged: boolean }} props */
function Problems({ items, hasAcknowledged }) {
  const [showsAll, setShowsAll] = useState(false)
  if (items.length === 0) return h('p.attention', h(ConditionText, { is: good(hasAcknowledged ? 'No new problems found.' : 'No problems found.') }))
  return h('section.attention',
    h('h2.subhead', 'Needs attention'),
    h(ComplaintList, { items: showsAll ? items : items.slice(0, problemsShown) }),
    items.length > problemsShown && h('button.button.is-slim', { onClick: () => setShowsAll(!showsAll), 'aria-expanded': showsAll },
      showsAll ? 'Show fewer' : `Show all ${items.length} problems`))
}
