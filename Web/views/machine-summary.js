import { screenReason } from '../actions/machines.js'
import { h, together, useEffect, useState } from '../parts/element.js'
import { EventList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { Spark } from '../parts/spark.js'
import { vmLabel } from '../parts/vm-name.js'
import { eventsAbout, pageOf } from '../state/address.js'
import { displayNameOf, hadName, isOn, machineLoads, nameOf } from '../state/machines.js'
import { hostDevicesOf } from '../state/passthrough.js'
import { protectionOf } from '../state/protection.js'
import { machineRefusal, refusal } from '../state/session.js'
import { hasOneNode } from '../state/setup.js'
import { useCluster, useStore } from '../state/store.js'
import { inactiveReason } from '../words/conditions.js'
import { afterCrash } from '../words/machine-fields.js'
import { bandwidth, bytes, listed, percent } from '../words/numbers.js'
import { drainLabel, readinessLabel } from '../words/policy.js'
import { roleText } from '../words/replication.js'
import { DynamicMemory } from './dynamic-memory.js'
import { FaultTolerance } from './fault-tolerance.js'
import { Guest } from './guest.js'
import { Space, System } from './machine-system.js'
import { HostDevices } from './passthrough.js'
import { ProtectionTable } from './protection.js'
import { ReadinessResult } from './readiness.js'
import { KeptPoints } from './replication.js'
import { Screen } from './screen.js'

/**
 * The first tab of a VM's page.
 * @param {{ machine: VMStatus }} props
 */
export function MachineSummary({ machine }) {
  const cluster = useCluster()
  const mayEdit = useStore(state => !refusal(state.session, 'operator'))
  const { name, memoryMiB } = machine.machine.definition
  const load = machineLoads(cluster).get(name)
  return together(
    h('section.attention', h('h2.subhead', 'Protection'), h(ProtectionTable, { protection: protectionOf(machine, cluster) })),
    h('div.machine-top',
      h(Thumbnail, { machine }),
      h('section',
        h('h2.subhead', 'Usage'),
        load ? h(Loads, { load, memoryMiB }) : h('p.quiet', isOn(machine) ? 'No data yet.' : inactiveReason(machine)))),
    h('div.columns',
      h(System, { machine }),
      h('section',
        h('h2.subhead', 'Availability', mayEdit && h('a', { href: pageOf('machines', name, 'policy') }, 'High availability')),
        h(Availability, { machine, canMove: !hasOneNode(cluster) })),
      h(Space, { machine }),
      h(FaultTolerance, { machine }),
      h(DynamicMemory, { machine }),
      hostDevicesOf(machine.machine.definition).length > 0 && h(HostDevices, { machine }),
      isOn(machine) && h(Guest, { guest: machine.guest })),
    machine.machine.hasJournal && machine.replication?.role !== 'replica' && h(KeptPoints, { name }),
    h(RecentEvents, { machine }))
}

/** @param {{ machine: VMStatus }} props */
export function RecentEvents({ machine }) {
  const name = nameOf(machine)
  const events = useCluster().events.filter(event => isAbout(event, name) && hadName(machine, event.time)).slice(0, 6)
  return h('section', h('h2.subhead', 'Events', h('a', { href: eventsAbout(name) }, `All events for ${displayNameOf(machine)}`)), h(EventList, { events }))
}

/**
 * Whether an event is about a VM. Notes and events of older versions have no `machine` field, so they count if they contain the name.
 * @param {ClusterEvent} event
 * @param {string} name
 */
const isAbout = (event, name) => event.machine ? event.machine === name : event.sentence.split(/[^\w-]+/).includes(name)

/**
 * The screen as it is now, to look at.
 * @param {{ machine: VMStatus }} props
 */
function Thumbnail({ machine }) {
  const { name } = machine.machine.definition
  const mayNot = useStore(state => machineRefusal(state.session, 'operator'))
  const reason = mayNot ?? screenReason(machine)
  return h('div.thumbnail',
    reason ? h('p.small', linked(reason)) : h(Screen, { name, isViewOnly: true }),
    isOn(machine) && !mayNot && h('a.button.is-slim', { href: pageOf('machines', name, reason ? 'serial' : 'screen') },
      `Open ${reason ? 'serial console' : 'console'}`))
}

const samplesKept = 300

/** What a line reaches up to when there is less, so that a machine at rest looks like one. */
const littleTraffic = 2 ** 20

/**
 * Every two seconds. The lines begin when the page is opened.
 * @param {{ load: MachineLoad, memoryMiB: number }} props
 */
function Loads({ load, memoryMiB }) {
  const [samples, setSamples] = useState([load])
  useEffect(() => setSamples(samples => samples.includes(load) ? samples : [...samples, load].slice(-samplesKept)), [load])
  const disks = (/** @type {MachineLoad} */ load) => load.readBytesPerSecond + load.writeBytesPerSecond
  const network = (/** @type {MachineLoad} */ load) => load.receivedBytesPerSecond + load.sentBytesPerSecond
  return h('div.loads',
    h('span', 'CPU'), h(Spark, { values: samples.map(load => load.cpu), top: 1, label: 'CPU usage' }), h('b', percent(load.cpu)),
    h('span', 'Memory'),
    h(Spark, { values: samples.map(load => load.memoryUsedBytes), top: memoryMiB * 2 ** 20, label: 'Memory usage' }),
    h('b', bytes(load.memoryUsedBytes)),
    h('span', 'Disks'),
    h(Spark, { values: samples.map(disks), top: littleTraffic, label: 'Disk traffic' }),
    h('b', `${bytes(disks(load))}/s`),
    h('span', 'Network'),
    h(Spark, { values: samples.map(network), top: littleTraffic, label: 'Network traffic' }),
    h('b', bandwidth(network(load))))
}

const priorities = { high: 'High', normal: 'Normal', low: 'Low' }

/** @param {{ machine: VMStatus, canMove: boolean }} props canMove: whether the cluster has another node */
const Availability = ({ machine: { machine: { definition }, state, policy, replication }, canMove }) => h('dl.facts',
  replication && together(
    h('dt', 'Replication'), h('dd', h('a', { href: `${pageOf('replication')}?vm=${definition.name}` }, roleText(replication)))),
  h('dt', 'On crash'), h('dd', afterCrash(definition)),
  canMove && together(h('dt', 'On node drain'), h('dd', drainLabel(policy))),
  policy?.startAfter && together(h('dt', 'Starts after'), h('dd', listed(policy.startAfter.map(vmLabel)))),
  policy?.readiness && together(h('dt', 'Ready when'), h('dd', readinessLabel(policy.readiness))),
  policy?.readiness && state === 'running' && together(
    h('dt', 'Readiness'), h('dd', h(ReadinessResult, { name: definition.name, setting: policy.readiness }))),
  policy?.isExcludedFromBalancing && together(h('dt', 'Balancing'), h('dd', 'Excluded')),
  h('dt', 'Priority'), h('dd', priorities[policy?.priority ?? 'normal']),
  canMove && together(h('dt', 'Preferred owners'), h('dd', listed(policy?.preferredOwners ?? [], 'then') || 'Any')))
