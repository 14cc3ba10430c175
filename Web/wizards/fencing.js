import { h, together, useState } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { bad, good } from '../words/conditions.js'
import { Problem, ShellLine, Wizard, reloadable } from './wizard.js'

const title = 'Fence device'

export const Fencing = reloadable(FencingForm)

/**
 * What switches a node off when it is lost.
 * @param {{ name: string, reload: () => void }} props
 */
function FencingForm({ name, reload }) {
  const { answer: report, problem } = /** @type {Answer<FencingReport>} */ (useAnswer(route('cluster', 'fencing')))
  const node = report?.nodes.find(node => node.name === name)
  if (node) return h(DeviceWizard, { node, reload })
  const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
  return h(Wizard, { title: name, cancel: pageOf('nodes', name), steps: [{ title, isReady: false, show }] })
}

/** @param {{ node: FencingNode, reload: () => void }} props */
function DeviceWizard({ node, reload }) {
  const { name, hasPassword } = node
  const path = route('nodes', name, 'fencing')
  const [agent, setAgent] = useState(node.agent ?? '')
  const [options, setOptions] = useState(Object.entries(node.options).map(pair => pair.join('=')).join('\n'))
  const [password, setPassword] = useState('')
  const [problem, setProblem] = useState('')
  const pairs = options.split('\n').filter(line => line.trim()).map(line => line.trim().split(/=(.*)/s).slice(0, 2))
  const isReady = /^fence_\w+$/.test(agent) && pairs.every(pair => pair.length === 2)
  /** @param {string} title @param {unknown} body */
  const change = async (title, body) => {
    if (await order(`${title} ${name}`, 'POST', path, body, { revision: node.revision, refused: setProblem })) reload()
  }
  const device = { agent, options: Object.fromEntries(pairs), password: password || undefined }
  const set = () => change('Changing the fence device of', { device })
  const show = () => together(
    h('p', 'A failed node must be fenced before its VMs restart elsewhere. If persistent reservations on the volumes cannot fence it, ',
      `the other nodes power off ${name} through its BMC, a power switch or a hypervisor.`),
    h('div.fields',
      h(TextField, {
        label: 'Fence agent', hint: 'An agent from the Debian package fence-agents. It must be installed on all other nodes.', value: agent, set: setAgent,
        attributes: { placeholder: 'fence_ipmilan' },
      }),
      h(TextField, {
        label: 'Options', hint: 'One per line, for example ip=192.0.2.7', value: options, set: setOptions, tag: 'textarea', attributes: { rows: 4 },
      }),
      h(TextField, {
        label: 'Password', hint: hasPassword ? 'A password is stored but not shown. Enter it again when you change the device.' : undefined,
        value: password, set: setPassword, attributes: { type: 'password', autoComplete: 'new-password' },
      })),
    node.agent && h(DeviceTest, { name, path, remove: () => change('Removing the fence device of', {}) }),
    h(Problem, { text: problem, reload }),
    h(ShellLine, { command: `apus node fencing ${name} --test` }))
  return h(Wizard, { title: name, cancel: pageOf('nodes', name), steps: [{ title, word: 'Save', next: set, isReady, show }] })
}

/** @typedef {{ node: string, isOn?: boolean, problem?: string }} DeviceAnswer what a node heard of the device */

/** @param {{ name: string, path: string, remove: () => void }} props */
function DeviceTest({ name, path, remove }) {
  const [answers, setAnswers] = useState(/** @type {DeviceAnswer[]} */ ([]))
  const test = async () => setAnswers(await order(`Testing the fence device of ${name}`, 'POST', `${path}/test`) ?? [])
  return together(
    h('p.row.after',
      h('button.button', { onClick: test }, 'Test from other nodes'),
      h('button.button', { onClick: remove }, 'Remove device'),
      h('span.quiet', 'The test only queries the power state.')),
    answers.length > 0 && h('table.is-small', { role: 'status' }, h('tbody', answers.map(({ node, isOn, problem }) => h('tr', { key: node },
      h('th', { scope: 'row' }, node),
      h('td', h(ConditionText, { is: problem ? bad('Test failed') : good(isOn ? 'Power is on' : 'Power is off') })),
      h('td', linked(problem)))))))
}
