import { machineActions, screenReason } from '../actions/machines.js'
import { Page } from '../frame/page.js'
import { h, together, useEffect, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { EventList } from '../parts/lists.js'
import { Spark } from '../parts/spark.js'
import { Tags } from '../parts/tags.js'
import { placeOf } from '../state/adapters.js'
import { eventsAbout, pageOf } from '../state/address.js'
import { bootLabel } from '../state/boot-order.js'
import { useMigrations } from '../state/calls.js'
import { volumesOf } from '../state/disks.js'
import { limitsLabel } from '../state/limits.js'
import { hadName, isOn, machineLoads, movesUnderWay, ordersUnderWay } from '../state/machines.js'
import { protectionOf } from '../state/protection.js'
import { machineRefusal, refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { inactiveReason, machineCondition } from '../words/conditions.js'
import { modelSuffix } from '../words/device-models.js'
import { afterCrash, firmwareOf, resourcesLabel, sendersOf } from '../words/machine-fields.js'
import { bandwidth, bytes, counted, listed, mebibytes, percent } from '../words/numbers.js'
import { drainLabel, readinessLabel } from '../words/policy.js'
import { roleText } from '../words/replication.js'
import { Guest } from './guest.js'
import { History } from './load-history.js'
import { RecentBackups } from './machine-backups.js'
import { Disks, Drives, NextStart, PendingRequests } from './machine-parts.js'
import { Missing } from './missing.js'
import { MoveHistory } from './move-history.js'
import { ProtectionTable } from './protection.js'
import { ReadinessResult } from './readiness.js'
import { KeptPoints } from './replication.js'
import { Screen } from './screen.js'
import { Snapshots } from './snapshots.js'

/** @param {{ name: string }} props */
export function Machine({ name }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const machine = cluster.machines.get(name)
  const { answer: migrations = [] } = useMigrations(machine?.epoch)
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !cluster.status })
  const { definition } = machine.machine
  const is = machineCondition(machine, ordersUnderWay(cluster).get(name))
  const where = machine.owner ? `${is.word} on ${machine.owner}` : is.word
  const load = machineLoads(cluster).get(name)
  const note = movesUnderWay(cluster).get(name)?.step ?? machine.note
  const events = cluster.events.filter(event => isAbout(event, name) && hadName(machine, event.time)).slice(0, 6)
  return h(Page, { title: name, note: where, actions: machineActions([machine], session), shell: `apus vm show ${name}` },
    h(Heading, { title: name, is, note: `${where}. ${counted(definition.vcpus, 'vCPU')}, ${mebibytes(definition.memoryMiB)} of memory.` }),
    note && h('p.note', { className: is.tone }, h('bdi', note)),
    (definition.description || definition.tags) && h('p.about',
      definition.description && h('bdi', definition.description), h(Tags, { tags: definition.tags ?? [] })),
    h('section.attention', h('h2.subhead', 'Protection'), h(ProtectionTable, { protection: protectionOf(machine, cluster) })),
    h('div.machine-top',
      h(Thumbnail, { machine }),
      h('section',
        h('h2.subhead', 'Usage'),
        load ? h(Loads, { load }) : h('p.quiet', isOn(machine) ? 'No data yet.' : inactiveReason(machine)))),
    h('section', h(History, { subject: definition.id, tops: { memory: definition.memoryMiB * 2 ** 20 } })),
    h(PendingRequests, { machine, mayCancel: !machineRefusal(session, 'operator') }),
    machine.planned && h(NextStart, { now: definition, later: machine.planned }),
    h('div.columns',
      isOn(machine) && h(Guest, { guest: machine.guest }),
      h('section',
        h('h2.subhead', 'Disks', !machineRefusal(session, 'operator') && h('a', { href: pageOf('machines', name, 'change') }, 'Edit')),
        h(Disks, { machine: machine.machine, volumes: volumesOf(cluster), mayDelete: !refusal(session, 'operator') }),
        definition.cdroms && h(Drives, { drives: definition.cdroms })),
      h('section', h('h2.subhead', 'Snapshots'), h(Snapshots, { machine })),
      h('section', h('h2.subhead', 'Network'), h('table',
        heads({ Name: '', Network: '', 'MAC address': '', 'Allowed sources': '' }),
        h('tbody', definition.interfaces.map(adapter =>
          h('tr', { key: adapter.name },
            h('th', { scope: 'row' }, adapter.name, h('p.small.quiet', limitsLabel(adapter))),
            h('td', placeOf(adapter)), h('td', adapter.mac, h('span.quiet', modelSuffix(adapter))), h('td', sendersOf(adapter))))))),
      h('section',
        h('h2.subhead', 'Settings', !refusal(session, 'operator') && h('a', { href: pageOf('machines', name, 'policy') }, 'High availability')),
        h(Settings, { machine })),
      h('section', h('h2.subhead', 'Events', h('a', { href: eventsAbout(name) }, `All events for ${name}`)), h(EventList, { events }))),
    machine.machine.hasJournal && machine.replication?.role !== 'replica' && h(KeptPoints, { key: definition.id, name }),
    !session?.seesSomeMachines && h(RecentBackups, { name }),
    h(MoveHistory, { migrations: migrations.filter(migration => migration.order.vm === name && hadName(machine, migration.record?.startedAt)) }))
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
    reason ? h('p.small', reason) : h(Screen, { name, isViewOnly: true }),
    isOn(machine) && !mayNot && h('a.button.is-slim', { href: pageOf('machines', name, reason ? 'serial' : 'screen') },
      `Open ${reason ? 'serial console' : 'console'}`))
}

const samplesKept = 300

/** What a line reaches up to when there is less, so that a machine at rest looks like one. */
const littleTraffic = 2 ** 20

/**
 * Every two seconds. The lines begin when the page is opened.
 * @param {{ load: MachineLoad }} props
 */
function Loads({ load }) {
  const [samples, setSamples] = useState([load])
  useEffect(() => setSamples(samples => samples.includes(load) ? samples : [...samples, load].slice(-samplesKept)), [load])
  const disks = (/** @type {MachineLoad} */ load) => load.readBytesPerSecond + load.writeBytesPerSecond
  const network = (/** @type {MachineLoad} */ load) => load.receivedBytesPerSecond + load.sentBytesPerSecond
  return h('div.loads',
    h('span', 'CPU'), h(Spark, { values: samples.map(load => load.cpu), top: 1, label: 'CPU usage' }), h('b', percent(load.cpu)),
    h('span', 'Disks'),
    h(Spark, { values: samples.map(disks), top: littleTraffic, label: 'Disk traffic' }),
    h('b', `${bytes(disks(load))}/s`),
    h('span', 'Network'),
    h(Spark, { values: samples.map(network), top: littleTraffic, label: 'Network traffic' }),
    h('b', bandwidth(network(load))))
}

const priorities = { high: 'High', normal: 'Normal', low: 'Low' }

/** @param {{ machine: VMStatus }} props */
const Settings = ({ machine: { machine: { definition }, state, policy, replication, generationID, hasEnlargedQueues } }) => h('dl.facts',
  replication && together(
    h('dt', 'Replication'), h('dd', h('a', { href: `${pageOf('replication')}?vm=${definition.name}` }, roleText(replication)))),
  h('dt', 'CPU model'), h('dd', definition.cpuModel),
  h('dt', 'Machine type'), h('dd', `${definition.machineType}, ${firmwareOf(definition)}`),
  (definition.maxVCPUs || definition.maxMemoryMiB) && together(
    h('dt', 'Hot-add'), h('dd', `Up to ${resourcesLabel({ vcpus: definition.maxVCPUs, memoryMiB: definition.maxMemoryMiB })}`)),
  definition.boot && h('dt', 'Boot order'), definition.boot && h('dd', definition.boot.map(bootLabel).join(', ')),
  h('dt', 'On crash'), h('dd', afterCrash(definition)),
  h('dt', 'On node drain'), h('dd', drainLabel(policy)),
  policy?.startAfter && together(h('dt', 'Starts after'), h('dd', listed(policy.startAfter))),
  policy?.readiness && together(h('dt', 'Ready when'), h('dd', readinessLabel(policy.readiness))),
  policy?.readiness && state === 'running' && together(
    h('dt', 'Readiness'), h('dd', h(ReadinessResult, { name: definition.name, setting: policy.readiness }))),
  policy?.isExcludedFromBalancing && together(h('dt', 'Balancing'), h('dd', 'Excluded')),
  h('dt', 'Priority'), h('dd', priorities[policy?.priority ?? 'normal']),
  h('dt', 'Preferred owners'), h('dd', listed(policy?.preferredOwners ?? [], 'then') || 'Any'),
  hasEnlargedQueues && together(h('dt', 'Virtio queues'), h('dd', 'Enlarged. QEMU 11.1 or later requires a stop and a start.')),
  h('dt', 'UUID'), h('dd', h('small', definition.id)),
  generationID && together(h('dt', 'Generation ID'), h('dd', h('small', generationID))))
