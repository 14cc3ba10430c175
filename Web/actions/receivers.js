import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'

/**
 * What an administrator can do with a receiver of notifications.
 * @param {string} name
 * @param {() => void} reload called after a change
 * @param {(answers: ReceiverAnswer[]) => void} hear told what each node heard from the receiver
 * @returns {Action[][]}
 */
export const receiverActions = (name, reload, hear) => [
  [
    { label: 'Send test', key: 't', run: () => test(name, hear) },
    { label: 'Edit…', key: 'e', to: pageOf('receivers', name) },
  ],
  [{ label: 'Remove…', isDangerous: true, run: () => remove(name).then(reload) }],
]

/** @param {string} name @param {(answers: ReceiverAnswer[]) => void} hear */
async function test(name, hear) {
  const answers = await order(`Sending a test to ${name}`, 'POST', route('cluster', 'receivers', name, 'test'))
  if (answers) hear(answers)
}

/** @param {string} name */
async function remove(name) {
  const yes = await ask({
    title: `Remove ${name}?`, yes: 'Remove', isDangerous: true, text: 'This receiver no longer gets notifications.',
  })
  if (yes !== undefined) await order(`Removing ${name}`, 'DELETE', route('cluster', 'receivers', name))
}
