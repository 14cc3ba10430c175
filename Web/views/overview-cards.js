import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { planSummary, withoutPlan } from '../state/backup-summary.js'
import { route, useAnswer } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { volumesOf } from '../state/disks.js'
import { isStopped, isTemplate, nameOf, sortedMachines } from '../state/machines.js'
import { mayRunHere } from '../state/replication.js'
import { isOvercommitted } from '../state/space.js'
import { machineCondition, volumeCondition } from '../words/conditions.js'
import { bytes, grouped, outOf, percent, some } from '../words/numbers.js'
import { moment } from '../words/times.js'

const rowsShown = 5
const backupRefresh = 10_000

/**
 * Storage use, backup state and stopped VMs on the dashboard.
 * @param {{ cluster: Cluster }} props
 */
export const OverviewCards = ({ cluster }) => h('div.cards', h(StorageUse, { cluster }), h(BackupState, { cluster }), h(StoppedVMs, { cluster }))

/** @param {{ rows: ReactNode[], none: string }} props */
const Rows = ({ rows, none }) => rows.length === 0 ? h('p.quiet', none) : together(
  h('ul.pairs', rows.slice(0, rowsShown)),
  rows.length > rowsShown && h('p.small.quiet', `${grouped(rows.length - rowsShown)} more`))

/** @param {{ cluster: Cluster }} props */
const StorageUse = ({ cluster }) => h('section',
  h('h2.subhead', 'Storage use', h('a', { href: pageOf('storage') }, 'All volumes')),
  h(Rows, {
    none: isLoaded(cluster, 'disks') ? 'The cluster has no volume.' : 'Unknown. The storage has not responded.',
    rows: volumesOf(cluster).sort((a, b) => b.usedPart - a.usedPart).map(volume => h('li', { key: volume.id },
      h('a', { href: pageOf('storage', volume.label) }, volume.label), h(VolumeUse, { volume, cluster }))),
  }))

/** @param {{ volume: import('../state/disks.js').Volume, cluster: Cluster }} props */
function VolumeUse({ volume, cluster }) {
  const { byteCount, freeByteCount, provisionedByteCount = 0, ageSeconds } = volume.disk
  const is = volumeCondition(volume, cluster)
  if (ageSeconds !== undefined || is.tone === 'bad') return h(ConditionText, { is })
  return freeByteCount === undefined ? h('span.quiet', 'Unknown') : together(
    h('span', `${outOf(bytes(byteCount - freeByteCount), bytes(byteCount))} (${percent(volume.usedPart)})`),
    h(Bar, { part: volume.usedPart, isWide: true }),
    isOvercommitted(volume) && h('small.quiet', `Overcommitted: ${bytes(provisionedByteCount)} provisioned`))
}

/** @param {{ cluster: Cluster }} props */
function BackupState({ cluster }) {
  const { answer: plans, problem } = /** @type {Answer<BackupPlanStatus[]>} */ (useAnswer(route('cluster', 'backups'), useNow(backupRefresh)))
  const wanted = sortedMachines(cluster).filter(vm => vm.machine.definition.needsBackup !== false)
  const uncovered = plans?.length ? withoutPlan(wanted.map(nameOf), plans).map(vmLabel) : []
  const hasFailed = (/** @type {BackupPlanStatus} */ plan) => Number(planSummary(plan).tone === 'bad')
  return h('section',
    h('h2.subhead', 'Backup state', h('a', { href: pageOf('backups') }, 'All plans')),
    problem || !plans ? h('p.quiet', linked(problem) ?? 'Loading…') : h(Rows, {
      none: 'The cluster has no backup plan.',
      rows: [...plans].sort((a, b) => hasFailed(b) - hasFailed(a)).map(status => h('li', { key: status.plan.name },
        h('span', status.plan.name, ' ', status.run && h('small.quiet', moment(status.run.beganAt))),
        h(ConditionText, { is: planSummary(status) }))),
    }),
    uncovered.length > 0 && h('p.small.quiet', `Not in any plan: ${some(uncovered)}`))
}

/** @param {{ cluster: Cluster }} props */
function StoppedVMs({ cluster }) {
  const vms = sortedMachines(cluster).filter(machine => !isTemplate(machine))
  const isKnown = isLoaded(cluster, 'machines')
  const stopped = vms.filter(machine => isStopped(machine) && mayRunHere(machine))
  return h('section',
    h('h2.subhead', 'Stopped VMs',
      isKnown && h('a', { href: `${pageOf('machines')}?state=stopped` }, `${grouped(stopped.length)} of ${grouped(vms.length)}`)),
    h(Rows, {
      none: isKnown ? 'No VM is stopped.' : 'Loading…',
      rows: stopped.map(machine => h('li', { key: nameOf(machine) },
        h(VMLink, { name: nameOf(machine) }), h(ConditionText, { is: machineCondition(machine) }))),
    }))
}
