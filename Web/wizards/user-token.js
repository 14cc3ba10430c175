import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { saveFile } from '../parts/save-file.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { isOperatorName } from '../words/names.js'
import { dateOf } from '../words/times.js'
import { Close, ShellLine, Wizard, useStep } from './wizard.js'

/** @type {[string, string][]} */
const lifetimes = [['', 'No expiration'], ['30', '30 days'], ['90', '90 days'], ['365', '1 year']]

/**
 * Makes a token with which a program acts for a user. It is shown once.
 * @param {{ name: string }} props
 */
export function MakeToken({ name }) {
  const { goTo } = useStep()
  const [label, setLabel] = useState('')
  const [role, setRole] = useState('')
  const [days, setDays] = useState('')
  const [reply, setReply] = useState(/** @type {AccessTokenReply | undefined} */ (undefined))
  const make = async () => {
    const wish = { label, role: role || undefined, lifetimeDays: days ? Number(days) : undefined }
    const made = await order(`Creating the API token ${label} of ${name}`, 'POST', route('users', name, 'tokens'), wish)
    if (!made) return
    setReply(made)
    goTo(2)
  }
  const command = `apus user token ${name} ${label || 'TOKEN'}${role && ` --role ${role}`}${days && ` --days ${days}`}`
  return h(Wizard, { title: 'Create API token', note: `For ${name}`, cancel: pageOf('users'), steps: [
    { title: 'Token settings', word: 'Create token', next: make, isReady: isOperatorName(label), show: () => together(
      h('p', `An API token lets a program act as ${name}. It is valid on the web console port of every node.`),
      h('div.fields',
        h(TextField, {
          label: 'Name', hint: 'Describes the purpose. An existing token with the same name is replaced.', value: label, set: setLabel,
          attributes: { autoFocus: true, placeholder: 'grafana' },
        }),
        h(ChoiceField, {
          label: 'Role', value: role, set: setRole,
          options: [['', `Same as ${name}`], ['reader', 'Reader (read-only)'], ['operator', 'Operator (at most)']],
        }),
        h(ChoiceField, { label: 'Valid for', value: days, set: setDays, options: lifetimes })),
      h(ShellLine, { command })) },
    { title: 'Token', buttons: () => h(Close, { to: pageOf('users') }), show: () => reply && h(Made, { reply }) },
  ] })
}

/** @param {{ reply: AccessTokenReply }} props */
const Made = ({ reply: { token, authority, expires } }) => together(
  h('p', 'Copy the token now. It is not shown again. ', expires && `It expires on ${dateOf(expires)}.`),
  h('p.shell-line', 'Token', h('code', token),
    navigator.clipboard && h('button.button.is-slim', { onClick: () => navigator.clipboard.writeText(token) }, 'Copy')),
  h('p.shell-line', 'HTTP header', h('code', 'Authorization: Bearer TOKEN')),
  h('p.after', 'To verify the nodes, the program needs the certificate of the cluster\'s certificate authority (CA).'),
  h('p', h('button.button', { onClick: () => saveFile('apus-authority.pem', authority) }, 'Download CA certificate')))
