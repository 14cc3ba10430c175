import { ask } from '../parts/question.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { inConsole } from '../words/commands.js'

/** @param {string} id @param {string} message */
export const acknowledge = (id, message) => ask({
  title: 'Acknowledge this warning?', yes: 'Acknowledge', field: { label: 'Reason' },
  text: `${inConsole(message)} The warning stays listed with your name and reason. It counts as a problem again if it changes or returns.`,
  submit: ({ text }, callbacks) => order('Acknowledging a warning', 'POST', route('cluster', 'acknowledgments', id), { reason: text }, callbacks),
})

/** @param {string} id */
export const withdraw = id => order('Withdrawing an acknowledgment', 'DELETE', route('cluster', 'acknowledgments', id))
