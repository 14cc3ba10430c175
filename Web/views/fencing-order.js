import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { usesNFS } from '../state/disks.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'

/** @type {Record<string, string>} */
const levels = {
  reservations: 'Persistent reservations: revoke the node\'s write access on every volume',
  agent: 'Fence device: power off the node',
  watchdog: 'Watchdog: wait until the watchdog has reset the node',
}

/** How lost nodes are fenced, and in which order the ways are tried. */
export function FencingOrder() {
  const mayNot = useStore(state => refusal(state.session, 'administrator'))
  const cluster = useCluster()
  const [changes, setChanges] = useState(0)
  const { answer: report, problem } = /** @type {Answer<FencingReport>} */ (useAnswer(route('cluster', 'fencing'), changes))
  const prefer = async (/** @type {FencingLevel} */ level) => {
    const next = [level, ...report?.order.filter(other => other !== level) ?? []]
    await order('Changing the fencing order', 'POST', route('cluster', 'fencing'), { order: next }, { revision: report?.revision })
    setChanges(changes + 1)
  }
  return h(Page, { title: 'Fencing', actions: [[{ label: 'All nodes', to: pageOf('nodes') }]], shell: 'apus cluster fencing' },
    h(Heading, {
      title: 'Fencing order',
      note: 'A failed node must be fenced, so that it cannot write to disks, before its VMs restart elsewhere. Apus tries the methods in this order.',
    }),
    !report ? h('p.quiet', linked(problem) ?? 'Loading…') : table({
      name: 'fencing order', className: 'is-small', rows: report.order, record: level => ({ Method: level, Order: report.order.indexOf(level) + 1 }),
    },
      heads({ Order: 'number', Method: '', '': '' }),
      h('tbody', report.order.map((level, index) => h('tr', { key: level },
        h('td.number', index + 1),
        h('th', { scope: 'row' }, levels[level] ?? level),
        h('td.number', index > 0 && !mayNot && h('button.button.is-slim', { onClick: () => prefer(level) }, 'Move to top')))))),
    report && h('section',
      h('h2.subhead', 'Fence devices'),
      usesNFS(cluster) && h('p', 'NFS has no reservations. VMs on NFS fail over automatically only from a node with a fence device or a watchdog.'),
      table({
        name: 'fence devices', className: 'is-small', rows: report.nodes,
        record: ({ name, agent, watchdogSeconds }) => ({ Node: name, 'Fence agent': agent, 'Watchdog (s)': watchdogSeconds }),
      },
        heads({ Node: '', 'Fence agent': '', Watchdog: '' }),
        h('tbody', report.nodes.map(({ name, agent, watchdogSeconds, isWatchdogPrecise }) => h('tr', { key: name },
          h('th', { scope: 'row' }, h('a', { href: pageOf('nodes', name, 'fencing') }, name)),
          h('td', agent ?? 'None'),
          h('td', watchdogSeconds ? `${watchdogSeconds} s${isWatchdogPrecise ? ', precise' : ''}` : 'None')))))))
}
