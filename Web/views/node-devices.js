import { h, together } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { interfaceKinds } from '../state/devices.js'
import { good, stopped, warning } from '../words/conditions.js'
import { bandwidth, byName, bytes } from '../words/numbers.js'
import { duration } from '../words/times.js'

/**
 * The network interfaces and disks of a node.
 * @param {{ name: string, facts: NodeFacts, mayAddVolume: boolean }} props
 */
export function Devices({ name, facts, mayAddVolume }) {
  /** @type {Answer<NodeDevices[]>} */
  const { answer, problem } = useAnswer(route('cluster', 'devices'), useNow(30_000))
  const devices = answer?.find(({ node }) => node === name)
  const missing = h('p.quiet', devices?.problem ?? problem ?? (answer ? 'Unknown.' : 'Loading…'))
  return together(
    h('section', h('h2.subhead', 'Network interfaces'),
      devices?.interfaces ? h(Interfaces, { interfaces: devices.interfaces, facts }) : missing),
    h('section', h('h2.subhead', 'Disks'), devices?.disks ? h(Disks, { disks: devices.disks, mayAddVolume }) : missing))
}

/** @param {{ interfaces: NodeInterface[], facts: NodeFacts }} props */
const Interfaces = ({ interfaces, facts: { unlinkedBridges = [], bridgeDelays = {} } }) => table({
  name: 'network interfaces', rows: interfaces,
  record: ({ name, kind, master, hasLink, megabitsPerSecond, addresses, mtu, mac }) => ({
    Interface: name, Type: kind, 'Member of': master, Link: hasLink, 'Speed (Mbit/s)': megabitsPerSecond, Addresses: addresses, MTU: mtu, 'MAC address': mac,
  }),
},
  heads({ Interface: '', Type: 'less', Link: '', Addresses: '', MTU: 'number less', 'MAC address': 'less' }),
  h('tbody', [...interfaces].sort((a, b) => byName(a.name, b.name)).map(({ name, kind, master, hasLink, megabitsPerSecond, addresses, mtu, mac }) =>
    h('tr', { key: name },
      h('th', { scope: 'row' }, name),
      h('td.less', interfaceKinds[kind], master && ` in ${master}`),
      h('td',
        h(ConditionText, { is: unlinkedBridges.includes(name) || master && !hasLink ? warning('No link') : hasLink ? good('Up') : stopped('No link') }),
        hasLink && megabitsPerSecond && h('span.quiet.less', ` ${bandwidth(megabitsPerSecond * 125_000)}`),
        bridgeDelays[name] && h('p.small.quiet', `${duration(bridgeDelays[name] * 1000)} forwarding delay (STP is enabled)`)),
      h('td', addresses.map(address => h('p', { key: address }, address))),
      h('td.number.less', mtu),
      h('td.less.quiet', mac)))))

/** @param {{ disks: NodeDisk[], mayAddVolume: boolean }} props */
const Disks = ({ disks, mayAddVolume }) => disks.length === 0 ? h('p.quiet', 'None.') : table({
  name: 'host disks', rows: disks,
  record: ({ path, byteCount, usage, model, transport, serial }) =>
    ({ Disk: path, 'Size (bytes)': byteCount, Usage: usage, Model: model, Transport: transport, 'Serial number': serial }),
},
  heads({ Disk: '', Size: 'number', Usage: '', Model: 'less', 'Serial number': 'less' }),
  h('tbody', disks.map(({ path, byteCount, usage, model, transport, serial }) => h('tr', { key: path },
    h('th', { scope: 'row' }, path),
    h('td.number', bytes(byteCount)),
    h('td', h('bdi', usage ?? 'Unused'), !usage && mayAddVolume && together(' ',
      h('a.button.is-slim', { href: `${pageOf('add-local-volume')}?path=${encodeURIComponent(path)}` }, 'Use as volume…'))),
    h('td.less', h('bdi', [model, transport].filter(Boolean).join(', '))),
    h('td.less.quiet', h('bdi', serial))))))
