import { backupActions, generalBackupActions } from '../actions/backups.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { useNow } from '../parts/now.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { VMLink, vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { retentionOf, scheduleOf } from '../words/backups.js'
import { bad, good, moving, waiting, warning } from '../words/conditions.js'
import { counted, grouped } from '../words/numbers.js'
import { moment } from '../words/times.js'
import { LastCheck } from './repositories.js'

const pauseBetweenLooks = 5000

/** Plans by which machines are backed up, and what came of them. */
export function Backups() {
  const session = useStore(state => state.session)
  const orders = useStore(state => state.orders)
  const [changes, setChanges] = useState(0)
  const [name, setName] = useState('')
  const [pictured, setPictured] = useState('')
  const now = useNow(pauseBetweenLooks)
  const { answer: plans, problem } = /** @type {Answer<BackupPlanStatus[]>} */ (useAnswer(route('cluster', 'backups'), changes + now))
  const chosen = plans?.find(({ plan }) => plan.name === name) ?? (plans?.length === 1 ? plans[0] : undefined)
  return h(Page, {
    title: 'Backups', subject: chosen?.plan.name ?? 'Backups', shell: chosen ? `apus backup show ${chosen.plan.name}` : 'apus backup list',
    note: chosen || !plans?.length ? undefined : 'Select a plan to see its VMs.',
    actions: [...chosen ? backupActions(chosen, session, orders, () => setChanges(changes => changes + 1)) : [], generalBackupActions(session)],
  },
    h(Heading, { title: 'Backups', note: 'Backup plans back up VMs on a schedule.' }),
    !plans && h('p.quiet', linked(problem) ?? 'Loading…'),
    plans?.length === 0 && h('p', 'The cluster has no backup plan.'),
    Boolean(plans?.length) && table({ name: 'backup plans', className: 'choose', rows: plans ?? [], record: planRecord },
      heads({ '': '', Plan: '', Repository: 'less', Schedule: 'less', 'Last run': '', State: '' }),
      h('tbody', plans?.map(status => h('tr', { key: status.plan.name },
        h('td', h('input', {
          type: 'radio', name: 'plan', 'aria-label': status.plan.name, checked: status === chosen, onChange: () => setName(status.plan.name),
        })),
        h('th', { scope: 'row' }, h('b', status.plan.name), h('br'), h('small.quiet', counted(status.machines.length, 'VM')),
          h('p.small.quiet.on-phone', scheduleOf(status.plan))),
        h('td.less', status.plan.repository),
        h('td.less', scheduleOf(status.plan), h('br'), h('small.quiet', status.plan.timeZone)),
        h('td', status.run ? moment(status.run.beganAt) : 'Never'),
        h('td', h(ConditionText, { is: conditionOf(status) }), status.run?.problem && h('p.small.quiet', linked(status.run.problem)),
          status.repository?.findings && h('p', h(ConditionText, { is: bad('Repository check failed') })),
          Boolean(status.repository?.warnings.length) && h('p', h(ConditionText, { is: warning('Repository warning') }))))))),
    chosen && h(Repository, { status: chosen }),
    chosen && h('section',
      h('h2.subhead', `VMs in ${chosen.plan.name}`),
      table({ name: `VMs in ${chosen.plan.name}`, className: 'stacked', rows: chosen.machines, record: vmRecord },
        heads({ VM: '', 'Last backup': '', State: '', Verified: '', '': '' }),
        h('tbody', chosen.machines.map(machine => h('tr', { key: machine.name },
          h('th', { scope: 'row' }, h(VMLink, { name: machine.name })),
          h('td', { 'data-title': 'Last backup' }, machine.backedUpAt ? moment(machine.backedUpAt) : '-'),
          h('td', { 'data-title': 'State' },
            h(ConditionText, { is: machine.isLate ? bad('Overdue') : machine.backedUpAt ? good('Backed up') : waiting('Pending') }),
            (machine.problem || machine.unfrozen) && h('p.small.quiet', machine.problem ?? `File systems not frozen. ${machine.unfrozen}`)),
          h('td', { 'data-title': 'Verified' }, !machine.verifiedAt ? '-' : h('div',
            h(ConditionText, { is: machine.verificationProblem ? bad('Verification failed') : good(moment(machine.verifiedAt)) }),
            machine.verificationProblem && h('p.small.quiet', linked(machine.verificationProblem)),
            !refusal(session, 'operator') && h('p', h('button.button.is-slim', {
              onClick: () => setPictured(machine.name), 'aria-label': `Show screenshot of ${machine.name}`,
            }, 'Show screenshot')))),
          h('td', machine.backedUpAt && !refusal(session, 'administrator') && h('a.button.is-slim', {
            href: pageOf('machines', machine.name, 'verify'), 'aria-label': `Verify backup of ${machine.name}`,
          }, 'Verify backup…')))))),
      h('p.small.quiet', chosen.configurationProblem ? `The backup of the cluster configuration failed: ${chosen.configurationProblem}`
        : chosen.configurationBackedUpAt && `Last backup of the cluster configuration: ${moment(chosen.configurationBackedUpAt)}.`),
      chosen.machines.some(machine => machine.name === pictured) && h(VerifiedScreen, { key: pictured, machine: pictured })))
}

/**
 * The repository of a plan, with its warnings and the result of its last check.
 * @param {{ status: BackupPlanStatus }} props
 */
const Repository = ({ status: { plan, repository } }) => h('section',
  h('h2.subhead', `Repository of ${plan.name}`),
  h('dl.facts',
    h('dt', 'Location'), h('dd', h('bdi', plan.repository)),
    h('dt', 'Retention'), h('dd', retentionOf(plan)),
    h('dt', 'Last check'), h('dd', h(LastCheck, { repository })),
    repository?.warnings.map((text, index) => h(React.Fragment, { key: index },
      h('dt', h(ConditionText, { is: warning('Warning') })), h('dd', h('bdi', text))))))

/**
 * What the guest of a backup showed when it was started the last time.
 * @param {{ machine: string }} props
 */
function VerifiedScreen({ machine }) {
  const { answer: report, problem } = /** @type {Answer<BackupVerification>} */ (useAnswer(route('machines', machine, 'verification')))
  return report ? h(VerificationScreenshot, { machine, report }) : h('p.quiet', linked(problem) ?? 'Loading…')
}

/** @param {{ machine: string, report: BackupVerification }} props */
export function VerificationScreenshot({ machine, report }) {
  return h('figure',
    h('figcaption', `Screenshot of the backup of ${machine}, ${grouped(Math.round(report.seconds))} s after it started on ${report.node}`),
    report.screen && h('img', { src: `data:image/png;base64,${report.screen}`, alt: `Screenshot of ${machine}`, style: { maxWidth: '100%' } }))
}

/** @param {BackupPlanStatus} status @returns {Condition} */
function conditionOf({ run, machines }) {
  if (run && !run.endedAt) return moving(`${grouped(run.doneCount)} done, ${grouped(run.leftCount)} remaining`)
  const late = machines.filter(machine => machine.isLate).length
  if (late) return bad(`${counted(late, 'VM')} overdue`)
  return run ? good('Backed up') : waiting('Not due yet')
}

/** @param {BackupPlanStatus} status */
const planRecord = status => ({
  Plan: status.plan.name, VMs: status.machines.length, Repository: status.plan.repository, Schedule: scheduleOf(status.plan),
  'Time zone': status.plan.timeZone, Retention: retentionOf(status.plan), 'Last run': status.run?.beganAt, 'Next run': status.nextAt,
  State: conditionOf(status).word, Problem: status.run?.problem ?? status.repository?.findings,
})

/** @param {BackupPlanStatus['machines'][number]} vm */
const vmRecord = ({ name, backedUpAt, isLate, problem, verifiedAt, verificationProblem }) =>
  ({ VM: vmLabel(name), 'Last backup': backedUpAt, Overdue: isLate, Problem: problem, Verified: verifiedAt, 'Verification problem': verificationProblem })
