import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'

/** @param {State['session']} session @returns {Action} */
export const addShare = session => ({ label: 'Mount NFS or SMB share…', to: pageOf('add-share'), reason: refusal(session, 'administrator') })

/** @param {string} name @param {() => void} reload called after the removal */
export const removeShare = (name, reload) => ask({
  title: `Remove the share ${name}?`, yes: 'Remove', isDangerous: true, text: 'All nodes unmount the share. Its files are kept.',
  submit: (_, callbacks) => order(`Removing share ${name}`, 'DELETE', route('cluster', 'shares', name), undefined, callbacks).then(reload),
})
