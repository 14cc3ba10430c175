import { h, together, useRef } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { Sign } from '../parts/sign.js'
import { vmLabel } from '../parts/vm-name.js'
import { expectedDowntime } from '../state/prediction.js'
import { bytes } from '../words/numbers.js'
import { duration, durationOrNone } from '../words/times.js'
import { MemoryChart, RateChart } from './move-charts.js'

/**
 * What was measured while the page was open.
 * @param {MigrationStatus | undefined} migration
 */
export function useSamples(migration) {
  const samples = useRef(/** @type {{ id?: string, all: MigrationProgress[] }} */ ({ all: [] }))
  if (!migration) return []
  const { id, progress } = migration
  if (samples.current.id !== id) samples.current = { id, all: [] }
  const { all } = samples.current
  // Before QEMU begins to send, it does not say how much there is.
  const isNew = progress.totalBytes > 0 && progress.elapsedMilliseconds > (all[all.length - 1]?.elapsedMilliseconds ?? -1)
  if (isNew) samples.current = { id, all: [...all, progress] }
  return samples.current.all
}

/** @type {{ title: (to: string) => string, phases: MigrationPhase[] }[]} */
const steps = [
  { title: to => `Prepare ${to}`, phases: ['queued', 'preparing'] },
  { title: () => 'Copy memory', phases: ['transferring'] },
  { title: () => 'Switch over', phases: ['pre-switchover', 'device-state'] },
  { title: to => `Transfer ownership to ${to}`, phases: ['committing'] },
  { title: to => `Resume on ${to}`, phases: ['resuming', 'post-copy', 'completed'] },
]

/** @param {{ migration: MigrationStatus, samples: MigrationProgress[], plan?: MigrationPlan }} props */
export function MoveProgress({ migration: { progress, order }, samples, plan }) {
  const now = steps.findIndex(step => step.phases.includes(progress.phase))
  const left = (plan?.predictedTotalMilliseconds ?? 0) - progress.elapsedMilliseconds
  /** @type {[string, ReactNode, ReactNode?][]} */
  const figures = [
    ['Remaining', progress.totalBytes ? bytes(progress.remainingBytes) : '-'],
    ['Pass', Math.max(1, progress.pass)],
    ['Elapsed', duration(Math.max(1000, progress.elapsedMilliseconds)), left > 1000 && `about ${duration(left)} left`],
    ['Expected downtime', durationOrNone(expectedDowntime(order, progress, plan))],
  ]
  return together(
    h('ol.phases', steps.map(({ title }, index) =>
      h('li', { key: index, className: index < now ? 'is-done' : index === now && 'is-now' }, title(order.site ?? order.destination)))),
    h('dl.figures', figures.map(([title, value, note]) =>
      h('div', { key: title }, h('dt', title), h('dd', value, note && h('small', ' ', note))))),
    progress.note && h('p.quiet', progress.note),
    h(MemoryChart, { samples, plan }),
    h(RateChart, { name: order.vm, samples, plan }))
}

/**
 * What was predicted beside what came of it.
 * @param {{ name: string, record: MigrationRecord, samples: MigrationProgress[], plan?: MigrationPlan }} props
 */
export function MoveResult({ name, record, samples, plan }) {
  const isDone = record.outcome === 'completed'
  /** @type {[string, string, string][]} */
  const rows = [
    ['Duration', durationOrNone(plan?.predictedTotalMilliseconds), duration(record.totalMilliseconds)],
    ['Downtime (blackout)', durationOrNone(plan?.predictedBlackoutMilliseconds), durationOrNone(record.blackoutMilliseconds)],
    ['Longest network outage', '-', durationOrNone(record.visibleGapMilliseconds)],
    ['Passes', String(plan?.predictedPasses ?? '-'), String(record.passes)],
    ['Size before compression', plan ? bytes(plan.memoryBytes) : '-', bytes(record.uncompressedBytes ?? record.transferredBytes)],
    ['Transferred', plan ? bytes(plan.compressedBytes ?? plan.memoryBytes) : '-', bytes(record.transferredBytes)],
    ['Forwarded network frames', '-', String(record.forwardedFrames)],
  ]
  const verdict = isDone ? `${vmLabel(name)} is running on ${record.owner ?? record.order.destination}`
    : `${vmLabel(name)} remains on ${record.owner ?? record.source}`
  return together(
    h('p.verdict', { role: 'status' }, h(Sign, { name: isDone ? 'good' : 'bad', tone: isDone ? 'good' : 'bad' }), verdict),
    !isDone && h('p.quiet', linked(record.message)),
    isDone && h('table.is-small',
      heads({ '': '', Predicted: 'number', Measured: 'number' }),
      h('tbody', rows.map(([title, predicted, measured]) =>
        h('tr', { key: title }, h('th', { scope: 'row' }, title), h('td.number', predicted), h('td.number', h('b', measured)))))),
    isDone && samples.length > 1 && h(MemoryChart, { samples, plan, total: record.totalMilliseconds }))
}
