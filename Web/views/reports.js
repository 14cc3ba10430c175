import { validate } from '../actions/cluster.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionSign, ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { compareRuns } from '../state/report-difference.js'
import { toggled } from '../state/sets.js'
import { useCluster, useStore } from '../state/store.js'
import { stopped, verdicts } from '../words/conditions.js'
import { counted, listed } from '../words/numbers.js'
import { moment } from '../words/times.js'

export function Reports() {
  const { tasks } = useCluster()
  const session = useStore(state => state.session)
  const [compared, setCompared] = useState(/** @type {Set<string>} */ (new Set()))
  const ended = [...tasks.values()].filter(task => task.kind === 'validation' && task.outcome).length
  const { answer: reports, problem } = /** @type {Answer<KeptReport[]>} */ (useAnswer(route('validations'), ended))
  const chosen = (reports ?? []).filter(report => compared.has(report.id)).sort((a, b) => a.began - b.began)
  const numbers = chosen.map(report => report.id.slice(0, 8).toLowerCase()).join(' ')
  return h(Page, {
    title: 'Validation reports', actions: [[validate(session)]],
    shell: chosen.length === 2 ? `apus report diff ${numbers}` : 'apus report list',
  },
    h(Heading, { title: 'Validation reports', note: 'Reports are stored on all nodes. Select two reports to compare them.' }),
    !reports && h('p.quiet', linked(problem) ?? 'Loading…'),
    reports?.length === 0 && h('p.quiet', 'No validation reports.'),
    Boolean(reports?.length) && table({
      name: 'validation reports', className: 'choose', rows: reports ?? [],
      record: ({ id, began, verdict, sentence, nodes }) => ({ ID: id, Started: new Date(began), Verdict: verdict, Summary: sentence, Nodes: nodes }),
    },
      heads({ '': '', Date: '', Result: '', Nodes: 'less' }),
      h('tbody', reports?.map(report => h(ReportRow, {
        key: report.id, report, isChosen: compared.has(report.id), isFull: chosen.length === 2,
        choose: () => setCompared(toggled(compared, report.id)),
      })))),
    chosen.length === 2 && h(Difference, { from: chosen[0], to: chosen[1] }))
}

/** @param {{ report: KeptReport, isChosen: boolean, isFull: boolean, choose: () => void }} props isFull: two are chosen already */
const ReportRow = ({ report: { id, began, verdict, sentence, nodes }, isChosen, isFull, choose }) => h('tr',
  h('td', h('input', {
    type: 'checkbox', 'aria-label': `Compare ${moment(began)}`, checked: isChosen, disabled: isFull && !isChosen, onChange: choose,
  })),
  h('th', { scope: 'row' }, h('a', { href: pageOf('reports', id) }, h('b', moment(began)))),
  h('td', h(ConditionSign, { is: verdicts[verdict] }), ' ', sentence),
  h('td.less', listed(nodes)))

/** @param {{ from: KeptReport, to: KeptReport }} props */
function Difference({ from, to }) {
  const { answer: old } = /** @type {Answer<ValidationRun>} */ (useAnswer(route('validations', from.id, 'report')))
  const { answer: now } = /** @type {Answer<ValidationRun>} */ (useAnswer(route('validations', to.id, 'report')))
  if (!old || !now) return null
  const changes = compareRuns(old, now)
  /** @param {Verdict | undefined} verdict */
  const shown = verdict => h('td', h(ConditionText, { is: verdict ? verdicts[verdict] : stopped('Not tested') }))
  return h('section',
    h('h2.subhead', `Changes from ${moment(from.began)} to ${moment(to.began)}`),
    changes.length === 0 ? h('p.quiet', `No changes in ${counted(now.results.length, 'test')}.`) : table({
      name: 'validation changes', rows: changes, record: ({ title, before, after, reason }) => ({ Test: title, Before: before, After: after, Reason: reason }),
    },
      heads({ Test: '', Before: '', After: '', Reason: '' }),
      h('tbody', changes.map(({ title, before, after, reason }) =>
        h('tr', { key: title }, h('th', { scope: 'row' }, h('b', title)), shown(before), shown(after), h('td', linked(reason)))))))
}
