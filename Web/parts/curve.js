import { timeTicks } from '../state/axes.js'
import { moment, tickLabel } from '../words/times.js'
import { h, useState } from './element.js'

/**
 * A time series with a value axis and a time axis. Missing values leave gaps. The value under the pointer is shown as text.
 * @param {{
 *   values: (number | undefined)[], start: number, end: number, top: number, label: string, format: (value: number) => string
 * }} props values: the averages of equal intervals from start to end; top: the value at the upper edge
 */
export function Curve({ values, start, end, top, label, format }) {
  const across = (/** @type {number} */ index) => (100 * index / values.length).toFixed(2)
  const down = (/** @type {number} */ value) => (100 - 100 * value / top).toFixed(2)
  const levels = [0, top / 2, top]
  const ticks = timeTicks(start, end).map(time => ({ time, x: 100 * (time - start) / (end - start) }))
  const [pointed, point] = useState(/** @type {number | undefined} */ (undefined))
  /** @param {Heard<PointerEvent, HTMLElement>} event */
  const onPointerMove = event => {
    const { left, width } = event.currentTarget.getBoundingClientRect()
    point(Math.floor((event.clientX - left) / width * values.length))
  }
  const reading = pointed === undefined ? undefined : values[pointed]
  return h('div.chart.is-history', { onPointerMove, onPointerLeave: () => point(undefined) },
    h('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
      levels.map(value => h('line', { key: value, x1: 0, x2: 100, y1: down(value), y2: down(value) })),
      ticks.map(({ time, x }) => h('line', { key: time, x1: x, x2: x, y1: 0, y2: 100 })),
      pointed !== undefined && reading !== undefined && h('line.now', { x1: across(pointed + .5), x2: across(pointed + .5), y1: 0, y2: 100 }),
      pieces(values).map(({ start, values }) => {
        const [left, right] = [across(start), across(start + values.length)]
        const line = `M${left} ${down(values[0])}${values.map((value, index) => `L${across(start + index + .5)} ${down(value)}`).join('')}H${right}`
        return h('g.first', { key: start }, h('path.under', { d: `${line}V100H${left}Z` }), h('path', { d: line }))
      })),
    levels.map(value => h('span.y', { key: value, style: { top: `${down(value)}%` } }, format(value))),
    h('div.time-axis', ticks.map(({ time, x }) => h('span.x', { key: time, style: { left: `${x}%` } }, tickLabel(time)))),
    pointed !== undefined && reading !== undefined
      && h('span.reading', `${moment(start + (end - start) * pointed / values.length)}: `, h('b', format(reading))))
}

/**
 * What was measured without a break.
 * @param {(number | undefined)[]} values
 */
export function pieces(values) {
  /** @type {{ start: number, values: number[] }[]} */
  const found = []
  values.forEach((value, index) => {
    if (value === undefined) return
    const last = found[found.length - 1]
    if (last && last.start + last.values.length === index) last.values.push(value)
    else found.push({ start: index, values: [value] })
  })
  return found
}
