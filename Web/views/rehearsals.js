import { removeRehearsal, runRehearsal } from '../actions/replication.js'
import { h, together } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { nextRunText, rehearsalCondition, rehearsalScheduleText, rehearsedCondition, selectionText } from '../words/rehearsals.js'
import { ageText } from '../words/replication.js'
import { moment } from '../words/times.js'

/**
 * The rehearsal schedules and their last results. A site without replicas and schedules shows nothing.
 * @param {{ hasReplicas: boolean, again: number, reload: () => void }} props
 */
export function RehearsalList({ hasReplicas, again, reload }) {
  const { answer: statuses, problem } = /** @type {Answer<RehearsalStatus[]>} */ (useAnswer(route('rehearsals'), again))
  if (!hasReplicas && !statuses?.length) return null
  return h('section',
    h('h2.subhead', 'Rehearsals'),
    problem && h('p.refused', { role: 'alert' }, linked(problem)),
    statuses && (!statuses.length ? h('p', 'No rehearsal is scheduled. A rehearsal tests regularly that the replicas boot.') : table({
      name: 'rehearsals', rows: statuses, record: rehearsalRecord,
    },
      heads({ Rehearsal: '', Result: '', 'Recovery time': 'number', 'Next run': 'less', '': '' }),
      h('tbody', statuses.map(status => h(Row, { key: status.schedule.name, status, reload }))))),
    statuses?.map(({ schedule: { name }, result }) => result && result.vms.length > 0 && h(VMResults, { key: name, name, result })))
}

/** @param {{ status: RehearsalStatus, reload: () => void }} props */
function Row({ status, reload }) {
  const session = useStore(state => state.session)
  const { schedule, result, completedAt, phase, abortReason, waitReason } = status
  const notes = [completedAt && moment(completedAt), result?.problem, abortReason, waitReason].filter(Boolean)
  return h('tr',
    h('th', { scope: 'row' }, h('b', schedule.name), h('br'), h('small.quiet', selectionText(schedule.vms))),
    h('td', h(ConditionText, { is: rehearsalCondition(status) }), notes.map(note => h('p.small.quiet', { key: note }, linked(note)))),
    h('td.number', ageText(result?.recoverySeconds)),
    h('td.less', nextRunText(status), h('p.small.quiet', rehearsalScheduleText(schedule))),
    h('td',
      !refusal(session, 'operator')
        && h('button.button.is-slim', { disabled: Boolean(phase), onClick: () => runRehearsal(schedule.name, reload) }, 'Rehearse now'),
      !refusal(session, 'administrator') && together(' ',
        h('a.button.is-slim', { href: pageOf('rehearsal', schedule.name) }, 'Edit rehearsal…'), ' ',
        h('button.button.is-slim', { onClick: () => removeRehearsal(schedule.name, reload) }, 'Remove rehearsal…'))))
}

/** @param {{ name: string, result: RehearsalResult }} props */
const VMResults = ({ name, result }) => h('details', { open: Boolean(result.problem) },
  h('summary', `Last result of ${name}`),
  table({
    name: `result of ${name}`, rows: result.vms,
    record: vm => ({
      VM: vmLabel(vm.name), Result: rehearsedCondition(vm).word, Problem: vm.problem, 'Recovery time (s)': vm.recoverySeconds, 'Data loss (s)': vm.dataLossSeconds,
    }),
  },
    heads({ VM: '', Result: '', 'Recovery time': 'number', 'Data loss': 'number' }),
    h('tbody', result.vms.map(vm => h('tr', { key: vm.name },
      h('th', { scope: 'row' }, vmLabel(vm.name)),
      h('td', h(ConditionText, { is: rehearsedCondition(vm) }), vm.problem && h('p.small.quiet', linked(vm.problem))),
      h('td.number', ageText(vm.recoverySeconds)), h('td.number', ageText(vm.dataLossSeconds)))))))

/** @param {RehearsalStatus} status */
const rehearsalRecord = ({ schedule, verdict, completedAt, result, nextAt }) => ({
  Rehearsal: schedule.name, VMs: schedule.vms.names ?? selectionText(schedule.vms), Schedule: rehearsalScheduleText(schedule), Result: verdict,
  Completed: completedAt, Problem: result?.problem, 'Recovery time (s)': result?.recoverySeconds, 'Next run': nextAt,
})
