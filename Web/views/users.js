import { removeToken, userActions } from '../actions/users.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { table } from '../parts/table.js'
import { pageOf } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { useStore } from '../state/store.js'
import { reachOf, roles } from '../words/roles.js'
import { dateOf } from '../words/times.js'

/** Who may sign in, and which programs act for them. */
export function Users() {
  const session = useStore(state => state.session)
  const [changes, setChanges] = useState(0)
  const [name, setName] = useState('')
  const { answer: users, problem } = /** @type {Answer<UserStatus[]>} */ (useAnswer(route('users'), changes))
  const chosen = users?.find(user => user.name === name)
  const tokens = (users ?? []).flatMap(user => user.tokens.map(token => ({ user, token })))
  const reload = () => setChanges(changes => changes + 1)
  return h(Page, {
    title: 'Users', subject: chosen?.name ?? 'Users', shell: 'apus user list',
    note: chosen ? undefined : 'Select a user to see the available actions.',
    actions: [...chosen ? userActions(chosen, session, reload) : [], [
      { label: 'Add user…', key: 'a', to: pageOf('add-user') },
      { label: 'Active Directory or LDAP', to: pageOf('directory'), reason: session?.cluster ? undefined : 'Not available on a standalone node.' },
    ]],
  },
    h(Heading, { title: 'Users', note: 'Users can sign in on any node.' }),
    !users ? h('p.quiet', linked(problem) ?? 'Loading…') : table({ name: 'users', className: 'choose', rows: users, record: userRecord },
      heads({ '': '', User: '', Role: '', Authentication: 'less' }),
      h('tbody', users.map(user => h('tr', { key: user.name },
        h('td', h('input', {
          type: 'radio', name: 'user', 'aria-label': user.name, checked: user === chosen, onChange: () => setName(user.name),
        })),
        h('th', { scope: 'row' }, h('b', user.name), user.name === session?.user && h('span.quiet', ', you')),
        h('td', h('b', user.accessProblem ? 'No access' : roles[user.role].title), h('br'),
          h('small.quiet', user.accessProblem ?? reachOf(user) ?? roles[user.role].may)),
        h('td.less', methodOf(user), factorOf(user)))))),
    users && h('section',
      h('h2.subhead', 'API tokens', h('span.quiet', 'An API token lets a program act on behalf of a user.')),
      tokens.length === 0 ? h('p.quiet', 'No API tokens. Select a user to create one.') : table({
        name: 'API tokens', rows: tokens, record: ({ user, token }) => ({ Token: token.label, User: user.name, Role: token.role, Expires: token.expires }),
      },
        heads({ Token: '', User: '', Role: '', Expires: 'less', '': '' }),
        h('tbody', tokens.map(({ user, token }) => h('tr', { key: `${user.name}/${token.label}` },
          h('th', { scope: 'row' }, token.label),
          h('td', user.name),
          h('td', roles[token.role].title),
          h('td.less', token.expires ? dateOf(token.expires) : 'Never'),
          h('td.number', h('button.button.is-slim', {
            'aria-label': `Remove the API token ${token.label} of ${user.name}…`,
            onClick: () => removeToken(user.name, token.label).then(reload),
          }, 'Remove…'))))))))
}

/** @param {UserStatus} user */
const methodOf = ({ signsInWithHost, signsInWithProvider, signsInWithDirectory }) =>
  signsInWithHost ? 'Host (PAM)' : signsInWithProvider ? 'Single sign-on' : signsInWithDirectory ? 'Directory' : 'Password'

/** @param {UserStatus} user */
const factorOf = ({ hasSecondFactor, needsSecondFactor }) =>
  hasSecondFactor ? ', two-factor' : needsSecondFactor && h('span.quiet', ', two-factor setup pending')

/** @param {UserStatus} user */
const userRecord = user => ({
  User: user.name, Role: user.role, 'Limited to tags': user.tags, Authentication: methodOf(user), 'Two-factor': Boolean(user.hasSecondFactor),
  'Access problem': user.accessProblem,
})
