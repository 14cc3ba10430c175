import { findingGroups, needsAction, reasonText } from '../state/findings.js'
import { verdicts } from '../words/conditions.js'
import { h, together } from './element.js'
import { linked } from './message.js'
import { ConditionSign } from './sign.js'
import { exportButton } from './table.js'

/**
 * The warnings and failures of a validation on all nodes, each with its remedy.
 * @param {{ results: TestResult[] }} props
 */
export const Findings = ({ results }) => together(
  h('ul.complaints.findings', findingGroups(results).map(({ title, verdict, remedies }, index) =>
    h('li', { key: index, className: verdict === 'failure' && 'is-bad' },
      h('span', h(ConditionSign, { is: verdicts[verdict] })),
      h('div',
        h('p', h('b', title)),
        remedies.map(({ remedy, reasons }) => h('div.finding', { key: remedy ?? '' },
          reasons.map(reason => h('p', { key: reason.text }, linked(reasonText(reason)))),
          remedy && h('p', h('b', 'Remedy: '), linked(remedy)))))))),
  h('div.table-end.findings', exportButton({
    name: 'validation findings',
    rows: results.flatMap(({ id, title, findings }) => findings.filter(needsAction).map(finding => ({ id, title, ...finding }))),
    record: ({ id, title, verdict, subject, reason, cure }) => ({
      Test: title, 'Test ID': id, Verdict: verdict, Node: subject.node, Peer: subject.peer, Disk: subject.disk, Network: subject.network,
      Item: subject.item, Finding: reason, Remedy: cure,
    }),
  })))
