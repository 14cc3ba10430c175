import { clusterActions } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, together, useState } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { ComplaintList, EventList } from '../parts/lists.js'
import { ConditionText } from '../parts/sign.js'
import { exportButton } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { delayOf, isLoaded } from '../state/cluster.js'
import { complaints, notices } from '../state/complaints.js'
import { volumesOf } from '../state/disks.js'
import { hidesQuorum } from '../state/setup.js'
import { useCluster, useStore } from '../state/store.js'
import { ageText, good, unknown } from '../words/conditions.js'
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
  const { status, machines, events } = cluster
  if (!status) return h(Page, { title: 'Overview', actions: [] }, h('p.quiet', 'Loading…'))
  const problems = complaints(cluster)
  const age = delayOf(cluster, 'cluster')
  const acknowledgments = status.protection?.acknowledgments
  const hasVMs = isLoaded(cluster, 'machines')
  const sizes = [
    counted(status.nodes.length, 'node'), hasVMs && counted(machines.size, 'VM'), isLoaded(cluster, 'disks') && counted(volumesOf(cluster).length, 'volume'),
  ].filter(Boolean)
  return h(Page, {
    title: 'Overview', subject: `Cluster ${status.cluster}`, actions: clusterActions(cluster, session), shell: 'apus cluster status',
  },
    machines.size === 0 && hasVMs && isLoaded(cluster, 'disks') ? together(h(FirstSteps, { cluster }), h('h2.subhead', title))
      : h(Heading, { title, note: hidesQuorum(cluster) ? undefined : status.configuration }, h('p.aside', sizes.join(', '))),
    problems.length === 0 && h('p.attention', h(ConditionText, {
      is: age === undefined ? good(acknowledgments ? 'No new problems found.' : 'No problems found.') : unknown(`The last check was ${ageText(age)} ago.`),
    })),
    h(Banners, { title: 'Needs attention', name: 'problems', items: problems }),
    h(Banners, { title: 'Notices', name: 'notices', items: notices(cluster) }),
    acknowledgments && h(Acknowledgments, { acknowledgments }),
    hasVMs && isLoaded(cluster, 'nodes') ? h(ClusterPicture, { cluster, status }) : h('p.quiet.attention', 'Loading the nodes and VMs…'),
    h(OverviewCards, { cluster }),
    h('section',
      h('h2.subhead', 'Recent events', h('a', { href: pageOf('events') }, 'All events')),
      isLoaded(cluster, 'events') ? h(EventList, { events: events.slice(0, eventsShown) }) : h('p.quiet', 'Loading…')))
}

/** @type {Partial<Record<Tone, string>>} */
const severityNames = { bad: 'critical', quiet: 'notice' }

/** @param {import('../state/complaints.js').Complaint} banner */
const bannerRecord = ({ tone, what, effects, why }) => ({ Severity: severityNames[tone] ?? tone, Message: what, Effects: effects?.join(' '), Remedy: why })

/** @param {{ title: string, name: string, items: import('../state/complaints.js').Complaint[] }} props name: of the items, in the plural */
function Banners({ title, name, items }) {
  const [showsAll, setShowsAll] = useState(false)
  return items.length > 0 && h('section.attention',
    h('div.list-summary', h('h2', title), exportButton({ name, rows: items, record: bannerRecord })),
    h(ComplaintList, { items: showsAll ? items : items.slice(0, problemsShown) }),
    items.length > problemsShown && h('button.button.is-slim', { onClick: () => setShowsAll(!showsAll), 'aria-expanded': showsAll },
      showsAll ? 'Show fewer' : `Show all ${items.length} ${name}`))
}
