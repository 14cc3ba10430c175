import { h, together, useState } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { call, reasonOf, route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { bad, good, stopped, waiting } from '../words/conditions.js'
import { counted } from '../words/numbers.js'
import { quoted } from '../words/shell.js'
import { Close, Problem, ShellLine, Wizard, useStep } from './wizard.js'

const outcomes = { planned: waiting('Planned'), done: good('Done'), failed: bad('Failed'), skipped: stopped('Skipped') }

/** Shows the plan for a configuration file, and then applies it. */
export function Apply() {
  const { goTo } = useStep()
  const [input, setInput] = useState({ name: 'apus.yaml', text: '', restart: false })
  const [plan, setPlan] = useState(/** @type {ApplyReport | undefined} */ (undefined))
  const [result, setResult] = useState(/** @type {ApplyReport | undefined} */ (undefined))
  const [problem, setProblem] = useState('')
  const { name, text, restart } = input
  const request = { files: [{ name, text }], restart }
  const fail = (/** @type {unknown} */ error) => setProblem(reasonOf(error))
  // An edit invalidates the plan, which the browser's Forward button could otherwise show again.
  const edit = (/** @type {Partial<typeof input>} */ part) => { setInput({ ...input, ...part }); setPlan(undefined) }
  const open = (/** @type {File | undefined} */ file) => file?.text().then(text => edit({ name: file.name, text }), fail)
  const showPlan = () => {
    setProblem('')
    return call('POST', route('apply'), { ...request, isPlan: true }).then(plan => { setPlan(plan); goTo(2) }, fail)
  }
  const apply = async () => {
    setProblem('')
    const report = await order('Applying configuration files', () => call('POST', route('apply'), request), '', request, { refused: setProblem })
    if (!report) return
    setResult(report)
    setPlan(undefined)
    if (location.hash.startsWith(pageOf('apply'))) goTo(3)
  }
  return h(Wizard, { title: 'Apply YAML', cancel: pageOf('machines'), steps: [
    {
      title: 'Configuration', word: 'Show plan', next: showPlan, isReady: text.trim() !== '',
      show: () => together(
        h('p', 'Open or paste a file that describes VMs, networks and backup plans. Objects that are not in the file are kept.'),
        h('p', h('input', { type: 'file', accept: '.yaml,.yml', 'aria-label': 'File', onChange: event => open(event.target.files?.[0]) })),
        h('p', h('textarea.input.yaml', { 'aria-label': 'YAML', spellCheck: false, value: text, onChange: event => edit({ text: event.target.value }) })),
        h(CheckField, { label: 'Restart VMs if a change requires it', isOn: restart, set: restart => edit({ restart }) }),
        h(Problem, { text: problem })),
    },
    {
      title: 'Plan', word: plan?.steps.length ? `Apply ${counted(plan.steps.length, 'step')}` : 'Apply', next: apply, isReady: Boolean(plan?.steps.length),
      show: () => together(
        plan ? h(Steps, { report: plan }) : h('p.quiet', 'Go back to create a new plan.'),
        h(ShellLine, { command: `apus apply ${quoted(name)}${restart ? ' --restart' : ''}` }),
        h(Problem, { text: problem })),
    },
    { title: 'Result', show: () => result && h(Steps, { report: result }), buttons: () => h(Close, { to: pageOf('machines'), word: 'Show VMs' }) },
  ] })
}

/** @param {{ report: ApplyReport }} props */
const Steps = ({ report: { steps, notices } }) => together(
  steps.length === 0 ? h('p', 'No changes are needed.') : table({
    name: 'configuration steps', className: 'tall', rows: steps,
    record: ({ summary, changes, source, outcome, error }) => ({ Step: summary, Changes: changes.join('\n'), Source: source, State: outcome, Error: error }),
  },
    heads({ Step: '', Source: 'less', State: '' }),
    h('tbody', steps.map(({ summary, changes, source, outcome, error }, index) => h('tr', { key: index },
      h('td.wrap', h('bdi', summary),
        changes.map((change, index) => h('div.small.quiet', { key: index }, h('bdi', change))), error && h('div.bad', linked(error))),
      h('td.less', source),
      h('td', h(ConditionText, { is: outcomes[outcome] })))))),
  notices.map((notice, index) => h('p.warning', { key: index }, h('bdi', notice))))
