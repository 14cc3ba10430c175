import { withdraw } from '../actions/acknowledgments.js'
import { h } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { exportButton } from '../parts/table.js'
import { refusal } from '../state/session.js'
import { useStore } from '../state/store.js'
import { moment } from '../words/times.js'

/**
 * The warnings that an administrator has accepted.
 * @param {{ acknowledgments: Acknowledgment[] }} props
 */
export function Acknowledgments({ acknowledgments }) {
  const mayWithdraw = useStore(state => !refusal(state.session, 'administrator'))
  return h('section.attention',
    h('div.list-summary', h('h2', 'Acknowledged warnings'), exportButton({
      name: 'acknowledged warnings', rows: acknowledgments,
      record: ({ message, user, reason, acknowledgedAt }) => ({ Warning: message, User: user, Reason: reason, Time: new Date(acknowledgedAt) }),
    })),
    h('ul.acknowledged', acknowledgments.map(({ id, message, user, reason, acknowledgedAt }) => h('li', { key: id },
      h('div',
        h('p', linked(message)),
        h('p.small.quiet', h('bdi', user), `, ${moment(new Date(acknowledgedAt).toISOString())}: `, h('bdi', reason))),
      mayWithdraw && h('button.button.is-slim', { onClick: () => withdraw(id) }, 'Withdraw')))))
}
