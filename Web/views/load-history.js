import { Curve } from '../parts/curve.js'
import { h, together, useState } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { axisTop, fittingHours } from '../state/axes.js'
import { route, useAnswer } from '../state/calls.js'
import { bandwidth, bytes, percent } from '../words/numbers.js'

/** Nodes keep hours for two months. */
const spans = { Hour: 1, Day: 24, Week: 7 * 24, 'Two months': 60 * 24 }

/** Nodes add a value every five minutes. */
const renewal = 60_000

/** @type {Record<LoadFigure, { title: string, text: (value: number) => string, top: number }>} top: what the edge shows at least */
const figures = {
  cpu: { title: 'CPU', text: percent, top: 1 },
  memory: { title: 'Memory', text: bytes, top: 2 ** 20 },
  disks: { title: 'Disks', text: value => `${bytes(value)}/s`, top: 2 ** 20 },
  network: { title: 'Network', text: bandwidth, top: 125_000 },
  room: { title: 'In use', text: bytes, top: 2 ** 20 },
}

/** @param {LoadHistory['curves']} curves */
const inOrder = curves => Object.keys(figures).flatMap(figure => curves.filter(curve => curve.figure === figure))

/**
 * How busy or full something was.
 * @param {{ subject: string, tops?: Partial<Record<LoadFigure, number>> }} props
 *   subject: the identifier of a machine, a volume or the cluster, or the name of a node; tops: what there is at most
 */
export function History({ subject, tops }) {
  const [selected, select] = useState(0)
  const beat = Math.floor(useNow(renewal) / renewal)
  // The age of the data determines the first range.
  const day = /** @type {Answer<LoadHistory>} */ (useAnswer(route('load', subject, String(spans.Day))))
  const longest = /** @type {Answer<LoadHistory>} */ (useAnswer(route('load', subject, String(spans['Two months']))))
  const hours = selected || (day.answer && longest.answer && fittingHours([day.answer, longest.answer], Object.values(spans)))
  const { answer, problem = day.problem ?? longest.problem } =
    /** @type {Answer<LoadHistory>} */ (useAnswer(hours ? route('load', subject, String(hours)) : undefined, beat))
  const isEmpty = answer?.curves.every(({ values }) => values.every(value => value < 0))
  return together(
    h('h2.subhead', 'Usage history', h('span.choice.is-slim', { role: 'group', 'aria-label': 'Time range' },
      Object.entries(spans).map(([name, span]) => h('button', { key: name, 'aria-pressed': span === hours, onClick: () => select(span) }, name)))),
    !answer ? h('p.quiet', linked(problem) ?? 'Loading…')
      : isEmpty ? h('p.quiet', 'No data in this time range. A node records a value every five minutes.')
      : h('div.graphs', inOrder(answer.curves).map(({ figure, values }) =>
        h(Graph, { key: figure, history: answer, figure, values, top: tops?.[figure] }))))
}

/** @param {{ history: LoadHistory, figure: LoadFigure, values: number[], top?: number }} props */
function Graph({ history, figure, values, top }) {
  const { title, text, top: least } = figures[figure]
  const known = values.filter(value => value >= 0)
  const highest = Math.max(0, ...known)
  const mean = known.length ? known.reduce((sum, value) => sum + value, 0) / known.length : 0
  const summary = `average ${text(mean)}, maximum ${text(highest)}`
  const start = Date.parse(history.beginsAt)
  return h('figure',
    h('figcaption', title, ' ', h('small.quiet', summary)),
    h(Curve, {
      values: values.map(value => value < 0 ? undefined : value), start, end: start + values.length * history.stepSeconds * 1000,
      top: top && top >= highest ? top : axisTop(Math.max(least, highest), figure === 'network' ? 'bits' : 'binary'),
      label: `${title}: ${summary}`, format: text,
    }))
}
