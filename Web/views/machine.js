import { machineActions } from '../actions/machines.js'
import { changeReason } from '../actions/vm-settings.js'
import { Page } from '../frame/page.js'
import { h, together } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { ComplaintList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { Tabs } from '../parts/tabs.js'
import { Tags } from '../parts/tags.js'
import { pageOf } from '../state/address.js'
import { isLoaded } from '../state/cluster.js'
import { complaintsOf } from '../state/complaints.js'
import { displayNameOf, isTemplate, movesUnderWay, nameOf, ordersUnderWay } from '../state/machines.js'
import { machineRefusal, refusal } from '../state/session.js'
import { hasOneNode } from '../state/setup.js'
import { useCluster, useStore } from '../state/store.js'
import { ageText, machineCondition } from '../words/conditions.js'
import { counted, mebibytes } from '../words/numbers.js'
import { History } from './load-history.js'
import { BackupList, MachineBackups } from './machine-backups.js'
import { MachineHardware } from './machine-hardware.js'
import { MachineOptions } from './machine-options.js'
import { NextStart, PendingRequests } from './machine-parts.js'
import { MachineSummary, RecentEvents } from './machine-summary.js'
import { Missing } from './missing.js'
import { MoveHistory } from './move-history.js'
import { Snapshots } from './snapshots.js'
import { VMFirewall } from './vm-firewall.js'

/**
 * @typedef {object} Tab
 * @property {string} [part] the last part of its address; absent for the first tab
 * @property {string} title
 * @property {(machine: VMStatus) => ReactNode} show
 */

/** @type {Tab} */
const options = { part: 'options', title: 'Options', show: machine => h(MachineOptions, { machine }) }

/** @type {Tab} */
const snapshots = { part: 'snapshots', title: 'Snapshots', show: machine => h('section', h('h2.subhead', 'Snapshots'), h(Snapshots, { machine })) }

/** @type {Tab} */
const backups = { part: 'backups', title: 'Backups', show: machine => h(BackupList, { name: nameOf(machine) }) }

/** @type {Tab} */
const migrations = { part: 'migrations', title: 'Migrations', show: machine => h(MoveHistory, { machine }) }

/** @type {Tab[]} */
const vmTabs = [
  { title: 'Summary', show: machine => h(MachineSummary, { machine }) },
  { part: 'hardware', title: 'Hardware', show: machine => h(MachineHardware, { machine }) },
  options,
  { part: 'firewall', title: 'Firewall', show: machine => h(VMFirewall, { machine }) },
  {
    part: 'usage', title: 'Usage history',
    show: ({ machine: { definition } }) => h('section', h(History, { subject: definition.id, tops: { memory: definition.memoryMiB * 2 ** 20 } })),
  },
  snapshots, backups, migrations,
]

/** @type {Tab[]} */
const templateTabs = [{ title: 'Summary', show: machine => h(TemplateSummary, { machine }) }, options, snapshots, backups]

/**
 * The page of a VM or a template.
 * @param {{ name: string, part?: string }} props part: selects the tab
 */
export function Machine({ name, part }) {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const machine = cluster.machines.get(name)
  // The backups of a deleted VM remain.
  if (!machine && isLoaded(cluster, 'machines') && part === 'backups') return h(MachineBackups, { name })
  if (!machine) return h(Missing, { what: 'VM', name, isLoading: !isLoaded(cluster, 'machines') })
  const { definition } = machine.machine
  const tabs = (isTemplate(machine) ? templateTabs : vmTabs)
    .filter(tab => tab === backups ? !session?.seesSomeMachines : tab !== migrations || part === tab.part || !hasOneNode(cluster))
  const tab = tabs.find(tab => tab.part === part) ?? tabs[0]
  const is = machineCondition(machine, ordersUnderWay(cluster).get(name))
  const where = machine.owner && !isTemplate(machine) ? `${is.word} on ${machine.owner}` : is.word
  // A VM keeps running while it waits for its storage, so its state does not show the outage.
  const outages = cluster.status?.protection?.problems.filter(({ kind, severity, machines }) =>
    kind === 'storage' && severity === 'critical' && machines.includes(name)) ?? []
  const title = displayNameOf(machine)
  const age = is.ageSeconds === undefined ? '' : ` Its node last reported ${ageText(is.ageSeconds)} ago.`
  const note = movesUnderWay(cluster).get(name)?.step ?? machine.note
  return h(Page, {
    title: tab.part ? `${title}: ${tab.title}` : title, subject: title, note: where, actions: machineActions([machine], session),
    shell: `apus vm show ${name}`, help: isTemplate(machine) && !tab.part ? 'template' : undefined,
  },
    h(Heading, { title, is, note: `${where}.${age} ${counted(definition.vcpus, 'vCPU')}, ${mebibytes(definition.memoryMiB)} of memory.` },
      isTemplate(machine) && !refusal(session, 'operator')
        && h('a.button.is-primary', { href: pageOf('machines', name, 'deploy') }, 'Deploy VMs…')),
    note && h('p.note', { className: is.tone }, linked(note)),
    (definition.description || definition.tags) && h('p.about',
      definition.description && h('bdi', definition.description), h(Tags, { tags: definition.tags ?? [] })),
    outages.length > 0 && h('div.attention', h(ComplaintList, { items: complaintsOf(outages) })),
    h(Tabs, {
      label: `Tabs of ${title}`,
      tabs: tabs.map(one => ({ title: one.title, to: pageOf('machines', name, ...one.part ? [one.part] : []), isCurrent: one === tab })),
    }),
    [undefined, 'hardware', 'options'].includes(tab.part) && h('div.pending',
      h(PendingRequests, { machine, mayCancel: !machineRefusal(session, 'operator') }),
      machine.planned && h(NextStart, { machine, mayDiscard: !changeReason(machine, session) })),
    h('div', { key: definition.id }, tab.show(machine)))
}

/** @param {{ machine: VMStatus }} props */
function TemplateSummary({ machine }) {
  const { cloudInit } = machine.machine.definition
  return together(
    h('p.attention', 'Each VM that you deploy gets a copy of these disks and settings. A template does not run.',
      cloudInit?.user && ` cloud-init creates the account ${cloudInit.user}.`),
    h(MachineHardware, { machine }),
    h(RecentEvents, { machine }))
}
