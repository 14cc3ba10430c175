import { h, together, useState } from '../parts/element.js'
import { CheckField, ChoiceField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { linked } from '../parts/message.js'
import { Picker } from '../parts/picker.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { call, reasonOf, route, useAnswer } from '../state/calls.js'
import { sortedMachines } from '../state/machines.js'
import { scopeOptions, selectionOf } from '../state/replication.js'
import { useCluster } from '../state/store.js'
import { bad, good } from '../words/conditions.js'
import { ageText } from '../words/replication.js'
import { clock, day } from '../words/times.js'
import { Close, Problem, Wizard, useStep } from './wizard.js'

const back = pageOf('replication')
const primaryStates = { running: 'VM is running', stopped: 'VM is stopped', unreachable: 'unreachable', unpaired: 'no longer paired' }

/**
 * A disaster failover, which shows the data loss first, or a test failover.
 * @param {{ name?: string, isTest: boolean }} props name: the initially selected replica
 */
export function SiteFailover({ name, isTest }) {
  const { at, goTo } = useStep()
  const replicas = sortedMachines(useCluster())
    .filter(({ machine, replication, uncommittedFailover }) =>
      (isTest && machine.hasJournal) || replication?.role === 'replica' || (replication?.role === 'primary' && uncommittedFailover))
  const [scope, setScope] = useState(name ? `vm:${name}` : 'all')
  const [point, setPoint] = useState('')
  const [force, setForce] = useState(false)
  const [commit, setCommit] = useState(false)
  const [startsStopped, setStartsStopped] = useState(false)
  const [isAccepted, setAccepted] = useState(false)
  const [outcome, setOutcome] = useState(/** @type {Answer<SiteFailoverResult[]>} */ ({}))
  const vms = selectionOf(scope)
  const hasFailedOver = replicas.some(({ machine, uncommittedFailover }) => uncommittedFailover && machine.definition.name === vms.names?.[0])
  const request = { vms, point: point || undefined, force, commit, startsStopped: startsStopped || Boolean(vms.names) }
  const { answer: points = [] } = /** @type {Answer<RecoveryPoint[]>} */ (useAnswer(vms.names && route('machines', vms.names[0], 'recovery-points')))
  const { answer: plans, problem } = /** @type {Answer<SiteFailoverPlan[]>} */ (
    useAnswer(!isTest && at === 2 ? route('site-failover', 'plan') : undefined, undefined, request))
  const eligible = plans?.filter(plan => !plan.problem).map(plan => plan.vm) ?? []
  const start = () => {
    setOutcome({})
    goTo(at + 1)
    // Only the VMs whose data loss was shown fail over.
    call('POST', route('site-failover', isTest ? 'test' : 'start'), isTest ? request : { ...request, vms: { names: eligible } })
      .then(answer => setOutcome({ answer }), problem => setOutcome({ problem: reasonOf(problem) }))
  }
  const review = {
    title: 'Data loss', word: 'Fail over', next: start, isReady: isAccepted && eligible.length > 0,
    show: () => !plans ? h('p.quiet', linked(problem) ?? 'Checking the recovery points and the other site…') : together(
      h('p', 'The VMs start here in this order. They lack all writes after their recovery points.'),
      h(Plans, { plans }),
      h(WarningList, { warnings: plans.filter(plan => !plan.problem).flatMap(plan => plan.warnings ?? []) }),
      h('p.after', 'If the other site is only disconnected, the VM runs at both sites until the link returns.'),
      (force || plans.some(plan => plan.problem && !plan.isSkipped)) && h(CheckField, {
        label: 'Also take over VMs that are running or cannot start yet',
        hint: 'A planned move from the other site loses no data.', isOn: force, set: setForce,
      }),
      (startsStopped || plans.some(plan => plan.staysStopped)) && h(CheckField, {
        label: 'Also start VMs that were stopped at the primary site', isOn: startsStopped, set: setStartsStopped,
      }),
      h(CheckField, { label: 'I accept the data loss', isOn: isAccepted, set: setAccepted })),
  }
  return h(Wizard, { title: isTest ? 'Test failover' : 'Fail over', cancel: back, steps: [
    {
      title: 'Replicas', word: isTest ? 'Start test' : 'Show data loss', isReady: replicas.length > 0,
      next: isTest ? start : () => { setAccepted(false); goTo(2) },
      show: () => together(
        h('p', isTest ? 'Copies of the replicas start in an isolated network. Replication continues.'
          : 'This site takes over the VMs. Use a failover only if the other site has failed.'),
        h('div.fields',
          h(Picker, {
            label: 'VM or tag', value: scope, set: scope => { setScope(scope); setPoint('') },
            choices: [{ value: 'all', label: 'All replicas' }, ...scopeOptions(replicas).map(([value, label]) => ({ value, label }))],
          }),
          vms.names && h(ChoiceField, {
            label: 'Recovery point', value: point, set: setPoint,
            options: [['', hasFailedOver ? 'Select a point' : 'Newest'], ...points.map(pointOption)],
          })),
        !isTest && h(CheckField, {
          label: 'Commit at once', hint: 'Deletes the other recovery points. Thick disks then stay thick.', isOn: commit, set: setCommit,
        }),
        isTest && h(CheckField, { label: 'Also test VMs that a real failover could not start', isOn: force, set: setForce })),
    },
    ...isTest ? [] : [review],
    {
      title: 'Result', buttons: () => h(Close, { to: back }),
      show: () => outcome.answer
        ? together(h(Results, { results: outcome.answer }), h(WarningList, { warnings: outcome.answer.flatMap(result => result.warnings ?? []) }))
        : outcome.problem ? h(Problem, { text: outcome.problem }) : h('p.quiet', 'Keep this browser tab open. Starting the VMs…'),
    },
  ] })
}

/** @param {RecoveryPoint} point @returns {[string, string]} */
const pointOption = ({ id, capturedAt, isPinned, isApplicationConsistent }) =>
  [id, `${day(capturedAt)}, ${clock(capturedAt)}${isApplicationConsistent ? ' (application-consistent)' : ''}${isPinned ? ' (pinned)' : ''}`]

/** @param {{ plans: SiteFailoverPlan[] }} props */
const Plans = ({ plans }) => table({
  name: 'failover plan', rows: plans,
  record: ({ vm, dataLossSeconds, site, primary, node, problem }) =>
    ({ VM: vmLabel(vm), 'Data loss (s)': dataLossSeconds, 'Primary site': site, 'State there': primary, Node: node, Problem: problem }),
},
  heads({ VM: '', 'Data loss': '', 'Primary site': '', State: '', Node: '' }),
  h('tbody', plans.map(({ vm, dataLossSeconds, site, primary, problem, node, isApplicationConsistent, staysStopped }) => h('tr', { key: vm },
    h('th', { scope: 'row' }, vmLabel(vm)), h('td', h('b', dataLossSeconds === undefined ? '-' : `Up to ${ageText(dataLossSeconds)}`),
      isApplicationConsistent && h('p.small.quiet', 'Application-consistent')),
    h('td', `${site}: ${primaryStates[primary]}`),
    h('td', h(ConditionText, { is: problem ? bad('Skipped') : good(staysStopped ? 'Stays stopped' : 'Ready') }), problem && h('p.small.quiet', linked(problem))),
    h('td', node ?? '-')))))

/** @param {{ results: SiteFailoverResult[] }} props */
const Results = ({ results }) => table({
  name: 'failover results', rows: results,
  record: ({ vm, node, dataLossSeconds, problem, isSkipped }) =>
    ({ VM: vmLabel(vm), Node: node, 'Age of the data (s)': dataLossSeconds, Result: problem ? isSkipped ? 'skipped' : 'failed' : 'done', Problem: problem }),
},
  heads({ VM: '', Node: '', 'Age of the data': '', Result: '' }),
  h('tbody', results.map(({ vm, node, dataLossSeconds, problem, isSkipped, staysStopped }) => h('tr', { key: vm },
    h('th', { scope: 'row' }, h('a', { href: pageOf('machines', vm) }, vmLabel(vm))), h('td', node ?? '-'), h('td', ageText(dataLossSeconds)),
    h('td', h(ConditionText, { is: problem ? bad(isSkipped ? 'Skipped' : 'Failed') : good(staysStopped ? 'Done, stays stopped' : 'Done') }), problem && h('p.small.quiet', linked(problem)))))))
