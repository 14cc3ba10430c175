import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { some } from '../words/numbers.js'

/** @param {State['session']} session @returns {Action} */
export const createNetwork = session =>
  ({ label: 'Create network…', key: 'n', to: pageOf('create-network'), reason: refusal(session, 'administrator') })

/**
 * The actions of a VM network.
 * @param {NetworkStatus} status
 * @param {State['session']} session
 * @param {() => void} reload called after a change
 * @returns {Action[]}
 */
export function networkActions({ network: { name }, machines }, session, reload) {
  const reason = refusal(session, 'administrator')
  const remove = () => ask({
    title: `Remove the network ${name}?`, yes: 'Remove', isDangerous: true, text: 'The network is removed from all nodes.',
    submit: (_, callbacks) => order(`Removing network ${name}`, 'DELETE', route('cluster', 'networks', name), undefined, callbacks).then(reload),
  })
  return [
    { label: 'Edit network…', key: 'e', to: pageOf('networks', name, 'edit'), reason },
    {
      label: 'Remove network…', run: remove, isDangerous: true,
      reason: reason ?? (machines.length ? `The network is used by ${some(machines)}.` : undefined),
    },
  ]
}
