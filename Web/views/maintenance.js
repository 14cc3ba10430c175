import { maintenanceActions } from '../actions/maintenance.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { route, useAnswer } from '../state/calls.js'
import { useCluster, useStore } from '../state/store.js'
import { listed } from '../words/numbers.js'

/** What concerns all hosts at once, and what is kept for the day when something is gone. */
export function Maintenance() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const { answer: update, problem } = /** @type {Answer<ClusterUpdateStatus>} */ (useAnswer(route('cluster', 'update'), cluster.events[0]?.id))
  return h(Page, { title: 'Maintenance', actions: maintenanceActions(cluster, session, update), shell: 'apus cluster --help' },
    h(Heading, { title: 'Maintenance', note: 'Update hosts, shut down the cluster and prepare for disaster recovery.' }),
    h('div.columns',
      h('section', h('h2.subhead', 'Rolling update'),
        h('p', 'Apus drains one host at a time, updates its packages and reboots it if required.'),
        h('p.after', { role: 'status' }, update ? standingOf(update) : problem ?? 'Loading…'),
        update?.cephProblem && h('p', `Waiting for Ceph: ${update.cephProblem}`)),
      h('section', h('h2.subhead', 'Cluster shutdown'),
        h('p', 'Shut down all VMs before you power off the hosts. The VMs start again when the hosts are back online.')),
      h('section', h('h2.subhead', 'Configuration backup'),
        h('p', 'If you lose all nodes, use this file to restore the VMs on their volumes into a new cluster. '
          + 'The file contains password hashes and other secrets. Store it securely, outside the cluster.')),
      h('section', h('h2.subhead', 'Support bundle'),
        h('p', 'The bundle contains the logs and status of all nodes. It includes names and addresses, but no passwords or keys.'))))
}

/** @param {ClusterUpdateStatus} update */
function standingOf({ nodes: [first, ...others], isUnderWay, problem }) {
  if (isUnderWay) return `Updating ${first ?? 'the last host'}. ${others.length ? `Remaining: ${listed(others)}.` : 'No other hosts remain.'}`
  if (problem) return `${problem} ${first ? `Not updated: ${listed([first, ...others])}.` : ''}`
  return 'No update is in progress.'
}
