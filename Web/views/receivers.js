import { receiverActions } from '../actions/receivers.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { bad, good, warning } from '../words/conditions.js'
import { listed } from '../words/numbers.js'

/** @type {Record<ClusterEventSeverity, string>} */
export const toldOf = { information: 'All events', warning: 'Warnings and errors', error: 'Errors' }

/** Who is told of events outside of the cluster. */
export function Receivers() {
  const [changes, setChanges] = useState(0)
  const [name, setName] = useState('')
  const [test, setTest] = useState(/** @type {{ name: string, answers: ReceiverAnswer[] } | undefined} */ (undefined))
  const { answer: all, problem } = /** @type {Answer<ReceiverStatus[]>} */ (useAnswer(route('cluster', 'receivers'), changes))
  const chosen = all?.find(({ receiver }) => receiver.name === name)
  const actions = chosen ? receiverActions(name, () => setChanges(changes => changes + 1), answers => setTest({ name, answers })) : []
  return h(Page, {
    title: 'Notifications', subject: chosen ? name : 'Notifications', shell: 'apus events notify',
    note: chosen || !all?.length ? undefined : 'Select a receiver to see its actions.',
    actions: [...actions, [{ label: 'Add receiver…', key: 'a', to: pageOf('add-receiver') }]],
  },
    h(Heading, { title: 'Notifications', note: 'Receivers get cluster events by email or webhook as they occur.' }),
    !all && h('p.quiet', linked(problem) ?? 'Loading…'),
    all?.length === 0 && h('div',
      h('p', 'No receivers are configured.'),
      h('p.after', h('a.button.is-primary', { href: pageOf('add-receiver') }, 'Add receiver…'))),
    Boolean(all?.length) && table({
      name: 'receivers', className: 'choose', rows: all ?? [],
      record: ({ receiver, problem }) => ({ Receiver: receiver.name, 'Lowest severity': receiver.leastSeverity, Destination: placeOf(receiver), Problem: problem }),
    },
      heads({ '': '', Receiver: '', Severity: '', Destination: 'less', State: '' }),
      h('tbody', all?.map(({ receiver, problem }) => h('tr', { key: receiver.name },
        h('td', h('input', {
          type: 'radio', name: 'receiver', 'aria-label': receiver.name, checked: receiver.name === name,
          onChange: () => setName(receiver.name),
        })),
        h('th', { scope: 'row' }, h('a', { href: pageOf('receivers', receiver.name) }, h('b', receiver.name))),
        h('td', toldOf[receiver.leastSeverity]),
        h('td.less', placeOf(receiver)),
        h('td', h(ConditionText, { is: problem ? warning('Unreachable') : good('OK') }), problem && h('p.small.quiet', linked(problem))))))),
    test && h(Test, test))
}

/** @param {NotificationReceiver} receiver */
const placeOf = ({ channel }) => 'webhook' in channel ? channel.webhook.url : `Email to ${listed(channel.mail.recipients)}`

/**
 * What each node heard, because any of them may lead when something happens.
 * @param {{ name: string, answers: ReceiverAnswer[] }} props
 */
const Test = ({ name, answers }) => h('section', { role: 'status' },
  h('h2.subhead', `Test results for ${name}`, h('span.quiet', 'Every node is tested because the leader sends notifications, and any node can become the leader.')),
  table({ name: `test of ${name}`, rows: answers, record: ({ node, answer, problem }) => ({ Node: node, Response: answer, Error: problem }) },
    heads({ 'Sent by': '', Result: '', Response: '' }),
    h('tbody', answers.map(({ node, answer, problem }) => h('tr', { key: node },
      h('th', { scope: 'row' }, node),
      h('td', h(ConditionText, { is: problem ? bad('Failed') : good('Received') })),
      h('td', problem ?? answer))))))
