import { h, together, useState } from '../parts/element.js'
import { ChoiceField, Option, TextField } from '../parts/fields.js'
import { linked } from '../parts/message.js'
import { go, pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { order } from '../state/orders.js'
import { channelOf, firstReceiver, isComplete, keepsSecret, wishOf } from '../state/receiver-wish.js'
import { Missing } from '../views/missing.js'
import { toldOf } from '../views/receivers.js'
import { isOperatorName } from '../words/names.js'
import { Problem, Wizard, reloadable } from './wizard.js'

/** @typedef {import('../state/receiver-wish.js').ReceiverWish} ReceiverWish */
/** @typedef {{ wish: ReceiverWish, set: (part: Partial<ReceiverWish>) => void, hasSecret: boolean }} Props */

export const AddReceiver = () => h(ReceiverWizard, {})

export const ChangeReceiver = reloadable(ChangeReceiverForm)

/** @param {{ name: string, reload: () => void }} props */
function ChangeReceiverForm({ name, reload }) {
  const { answer: all, problem } = /** @type {Answer<ReceiverStatus[]>} */ (useAnswer(route('cluster', 'receivers')))
  const status = all?.find(({ receiver }) => receiver.name === name)
  if (status) return h(ReceiverWizard, { status, reload })
  if (all) return h(Missing, { what: 'receiver', name })
  const show = () => h('p.quiet', linked(problem) ?? 'Loading…')
  return h(Wizard, { title: name, cancel: pageOf('receivers'), steps: [{ title: 'Receiver settings', isReady: false, show }] })
}

/** @param {{ status?: ReceiverStatus, reload?: () => void }} props status: absent for a new one */
function ReceiverWizard({ status, reload }) {
  const [wish, setWish] = useState(status ? wishOf(status.receiver) : firstReceiver)
  const [problem, setProblem] = useState('')
  const set = (/** @type {Partial<ReceiverWish>} */ part) => setWish({ ...wish, ...part })
  const hasSecret = status?.hasSecret ?? false
  const save = async () => {
    const receiver = { name: wish.name, leastSeverity: wish.leastSeverity, channel: channelOf(wish) }
    const body = { receiver, keepsSecret: status && keepsSecret(wish, status) }
    const options = { revision: status ? status.revision : 'none', refused: setProblem }
    if (await order(`${status ? 'Changing' : 'Adding'} ${wish.name}`, 'POST', route('cluster', 'receivers'), body, options)) go(pageOf('receivers'))
  }
  return h(Wizard, { title: status ? wish.name : 'Add receiver', cancel: pageOf('receivers'), steps: [{
    title: 'Receiver settings', word: status ? 'Save' : 'Add receiver', next: save,
    isReady: isOperatorName(wish.name) && isComplete(wish),
    show: () => together(
      h('div.fields',
        !status && h(TextField, {
          label: 'Name', hint: 'Use lowercase letters, digits and hyphens.', value: wish.name, set: name => set({ name }),
          attributes: { autoFocus: true },
        }),
        h(ChoiceField, {
          label: 'Severity', value: wish.leastSeverity, options: Object.entries(toldOf),
          set: value => set({ leastSeverity: /** @type {ClusterEventSeverity} */ (value) }),
        })),
      h('h3', 'Type'),
      h(Option, {
        name: 'kind', isChosen: wish.kind === 'webhook', choose: () => set({ kind: 'webhook' }),
        note: 'Sends each event as JSON in an HTTP POST request.',
      }, 'Webhook'),
      h(Option, {
        name: 'kind', isChosen: wish.kind === 'mail', choose: () => set({ kind: 'mail' }), note: 'Sends email through an SMTP server that all nodes can reach.',
      }, 'Email'),
      h('div.fields.after', h(wish.kind === 'webhook' ? WebhookFields : MailFields, { wish, set, hasSecret })),
      h(Problem, { text: problem, reload })),
  }] })
}

const secretHint = 'A value is stored but not shown. Enter it again if you change the destination.'
const secretAttributes = { type: 'password', autoComplete: 'new-password' }

/** @param {Props} props */
const WebhookFields = ({ wish, set, hasSecret }) => together(
  h(TextField, {
    label: 'URL', value: wish.url, set: url => set({ url }), attributes: { type: 'url', placeholder: 'https://example.com/apus' },
  }),
  h(TextField, {
    label: 'Secret', hint: hasSecret ? secretHint : 'Optional. Signs each request so that the server can verify the sender.',
    value: wish.secret, set: secret => set({ secret }), attributes: secretAttributes,
  }))

/** @type {[MailEncryption, string][]} */
const encryptions = [['starttls', 'STARTTLS'], ['tls', 'Implicit TLS'], ['none', 'None']]

/** @param {Props} props */
const MailFields = ({ wish, set, hasSecret }) => together(
  h(TextField, {
    label: 'To', hint: 'One address per line.', value: wish.recipients, set: recipients => set({ recipients }), tag: 'textarea',
    attributes: { rows: 2, placeholder: 'anna@example.com' },
  }),
  h(TextField, {
    label: 'From', value: wish.sender, set: sender => set({ sender }), attributes: { placeholder: 'apus@example.com' },
  }),
  h(TextField, {
    label: 'SMTP server', value: wish.server, set: server => set({ server }), attributes: { placeholder: 'mail.example.com' },
  }),
  h(ChoiceField, {
    label: 'Encryption', value: wish.encryption, options: encryptions,
    set: value => set({ encryption: /** @type {MailEncryption} */ (value) }),
  }),
  h(TextField, {
    label: 'Port', hint: 'Leave empty for the default port of the selected encryption.', value: wish.port, set: port => set({ port }),
    attributes: { type: 'number', min: 1, max: 65535 },
  }),
  h(TextField, { label: 'User', hint: 'Only needed if the server requires authentication.', value: wish.user, set: user => set({ user }) }),
  h(TextField, {
    label: 'Password', hint: hasSecret ? secretHint : undefined, value: wish.secret, set: secret => set({ secret }),
    attributes: secretAttributes,
  }))
