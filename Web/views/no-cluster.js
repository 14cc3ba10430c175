import { validate } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { Icon } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'

const choices = [
  {
    title: 'Single server', icon: 'node', label: 'Set up single server…', to: pageOf('single-server'),
    note: 'Run VMs on the local disk of this host, without failover. You can expand it into a cluster later.',
  },
  {
    title: 'New cluster', icon: 'cluster', label: 'Create cluster…', to: pageOf('create-cluster'),
    note: 'Combine this host with other hosts that share a SAN, Ceph or an NFS server. VMs can migrate and fail over.',
  },
  {
    title: 'Join a cluster', icon: 'network', label: 'Join cluster…', to: pageOf('join-cluster'),
    note: 'Add this host to a cluster that exists, or that you are creating on another host.',
  },
]

/** The first page of a node that belongs to no cluster. */
export function NoCluster() {
  const session = useStore(state => state.session)
  const { answer: membership } = /** @type {Answer<Membership>} */ (useAnswer(route('membership')))
  const isFree = !membership || membership.state === 'free'
  const reason = refusal(session, 'administrator')
  return h(Page, {
    title: session?.node ?? 'This node', note: 'Standalone node', shell: 'apus init', help: 'setup',
    actions: [[{ label: 'Connect to iSCSI SAN…', to: pageOf('connect-san'), reason }, validate(session)]],
  },
    h(Heading, { title: `Set up ${session?.node}`, note: isFree ? reason ?? 'Select how you want to use this host.' : membership?.note }),
    h('ol.first-steps', choices.map(({ title, icon, note, label, to }) => h('li', { key: title },
      h(Icon, { name: icon }),
      h('div', h('b', title), h('br'), h('small', note), !reason && h('p.after', h('a.button.is-primary', { href: to }, label)))))))
}
