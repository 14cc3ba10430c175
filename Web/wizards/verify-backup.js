import { h, together, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { begin, reasonOf, route, useAnswer } from '../state/calls.js'
import { useCluster } from '../state/store.js'
import { VerificationScreenshot } from '../views/backups.js'
import { backupTime } from '../words/backups.js'
import { bad, good } from '../words/conditions.js'
import { Close, Problem, Wizard, useStep } from './wizard.js'

/**
 * Boots a backup in an isolated network and shows the result.
 * @param {{ name: string, id?: string }} props id: absent for the newest backup
 */
export function VerifyBackup({ name, id }) {
  const { work, goTo } = useStep()
  const [port, setPort] = useState('')
  const [address, setAddress] = useState('')
  const [seconds, setSeconds] = useState('')
  const [problem, setProblem] = useState('')
  // The node returns the report instead of a task if the verification ends quickly.
  const [report, setReport] = useState(/** @type {BackupVerification | undefined} */ (undefined))
  const isPortValid = /^\d{0,5}$/.test(port)
  const verify = async () => {
    setProblem('')
    try {
      const { task, answer } = await begin('POST', route('cluster', 'backups', 'verify'), {
        machine: name, id, port: port ? Number(port) : undefined, address: address || undefined, seconds: seconds ? Number(seconds) : undefined,
      })
      setReport(answer)
      goTo(2, task?.id)
    } catch (error) {
      setProblem(reasonOf(error))
    }
  }
  const back = id ? pageOf('machines', name, 'backups') : pageOf('backups')
  return h(Wizard, { title: 'Verify backup', note: vmLabel(name), cancel: back, steps: [
    { title: 'Settings', word: 'Start verification', next: verify, isReady: isPortValid, show: () => together(
      h('p', `The node boots ${id ? `backup ${id.slice(0, 8)}` : 'the newest backup'} of ${vmLabel(name)} in an isolated network and discards its disk writes.`),
      h('div.fields',
        h(TextField, {
          label: 'Port', value: port, set: text => setPort(text.trim()), attributes: { 'aria-invalid': !isPortValid },
          hint: isPortValid ? 'The TCP port that must respond. Leave empty to accept the guest agent, SSH, HTTP, HTTPS, SMB or Remote Desktop.'
            : 'Enter a port from 1 to 65535.',
        }),
        h(TextField, { label: 'IPv4 address', hint: 'Only for a guest that does not use DHCP.', value: address, set: text => setAddress(text.trim()) }),
        h(TextField, { label: 'Timeout (seconds)', unit: 'seconds', value: seconds, set: setSeconds, attributes: { placeholder: '300' } })),
      h(Problem, { text: problem })) },
    { title: 'Result', show: () => report ? h(Result, { name, report }) : h(TaskResult, { name, taskID: work }), buttons: () => h(Close, { to: back }) },
  ] })
}

/** @param {{ name: string, taskID?: string }} props */
function TaskResult({ name, taskID = '' }) {
  const task = useCluster().tasks.get(taskID)
  const hasResult = task?.outcome === 'done' || task?.outcome === 'failed'
  /** @type {Answer<BackupVerification>} */
  const { answer: report, problem } = useAnswer(hasResult ? route('machines', name, 'verification') : undefined)
  if (!task) return h('p', 'The node has not reported this task. ', h('a', { href: pageOf('tasks') }, 'Show all tasks'))
  if (!task.outcome) return together(
    h('p.quiet', { role: 'status' }, `${task.step ?? 'Starting'}…`), h('p', 'You can leave this page. The task continues in the background.'))
  if (!hasResult) return h('p', task.problem ?? 'The verification did not finish.')
  // If the backup could not start, the stored report belongs to an earlier verification.
  if (report && report.problem === task.problem && Date.parse(report.verifiedAt) >= Date.parse(task.startedAt)) return h(Result, { name, report })
  return together(
    h(Outcome, { problem: task.problem ?? (task.outcome === 'failed' ? 'The task failed.' : undefined) }),
    !report && h('p.quiet', linked(problem) ?? 'Loading the screenshot…'))
}

/** @param {{ problem?: string }} props */
const Outcome = ({ problem }) => together(
  h('p.verdict', { role: 'status' }, h(ConditionText, { is: problem ? bad('Verification failed') : good('Verification passed') })),
  problem && h('p', linked(problem)))

/** @param {{ name: string, report: BackupVerification }} props */
const Result = ({ name, report }) => together(
  h(Outcome, { problem: report.problem }),
  h('dl.facts', h('dt', 'Backup'), h('dd', backupTime(report.backup)), h('dt', 'Response'), h('dd', report.answeredBy ?? 'None')),
  h(VerificationScreenshot, { machine: name, report }))
