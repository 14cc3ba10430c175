import { Chart } from '../parts/chart.js'
import { h, together } from '../parts/element.js'
import { predictedCurve } from '../state/prediction.js'
import { bytes } from '../words/numbers.js'

/** @typedef {{ samples: MigrationProgress[], plan?: MigrationPlan, total?: number }} Props total: milliseconds, once it ended */

/** @param {MigrationProgress} sample */
const seconds = sample => sample.elapsedMilliseconds / 1000

/**
 * What was measured, drawn over what was predicted.
 * @param {Props} props
 */
export function MemoryChart({ samples, plan, total }) {
  const measured = samples.map(sample => ({ x: seconds(sample), y: sample.remainingBytes }))
  const now = total === undefined ? measured[measured.length - 1]?.x : undefined
  if (total !== undefined) measured.push({ x: total / 1000, y: 0 })
  const expected = plan ? predictedCurve(plan).map(point => ({ x: point.seconds, y: point.bytes })) : []
  return together(
    h('h3', 'Remaining memory ', h('span.legend',
      samples.length > 0 && h('span', h('i'), 'measured'),
      expected.length > 0 && h('span', h('i.is-expected'), 'predicted'))),
    h(Chart, {
      label: 'Remaining memory over time', unit: bytes, now,
      lines: [
        { points: expected, className: 'first is-expected' },
        { points: measured, className: 'first', isFilled: true },
      ],
    }))
}

/**
 * Over the same seconds as the chart of the memory.
 * @param {Props & { name: string }} props
 */
export const RateChart = ({ name, samples, plan }) => together(
  h('h3', 'Rates ', h('span.legend', h('span', h('i'), 'transfer rate'), h('span', h('i.second'), `dirty rate of ${name}`))),
  h(Chart, {
    label: 'Rates over time', unit: value => `${bytes(value)}/s`, isLow: true, end: plan && predictedCurve(plan).pop()?.seconds, lines: [
      { className: 'first', points: samples.map(sample => ({ x: seconds(sample), y: sample.bytesPerSecond })) },
      { className: 'second', points: samples.map(sample => ({ x: seconds(sample), y: sample.dirtyBytesPerSecond })) },
    ],
  }))
