import { begin, call, reasonOf, route } from './calls.js'
import { LossRefusal, withConsent } from './losses.js'
import { pause } from './pause.js'
import { change, current, until } from './store.js'

let lastID = 0

/** What is under way, or ended a moment ago: the second half of a double click asks for the same once more. */
const asked = new Set()
const doubleClick = 1000

/** How long a new task can be missing from the stream of changes before the console asks for it. */
const streamTimeout = 15_000

/**
 * @typedef {object} Hearing
 * @property {(problem: string) => void} [refused] takes the reason, in the place of the tasks
 * @property {() => void} [accepted] told when the node has taken it over: it may refuse it before that, and fail afterwards
 * @property {string} [revision] the revision of the settings when the form was opened, or `none` for a new object
 * @property {string[]} [acceptedLosses] the protections whose loss the user has confirmed in a preview
 * @property {Order['again']} [again] where the user can correct a failed request
 */

/**
 * Asks a node to do something. It stands among the tasks at once, and stays there when it was refused. What is under way is not asked for twice.
 * @param {string} title "Starting web1": as the node calls it when it has taken it over (`ClusterTask.title`), or the task changes its name
 * @param {string | ((report: (part: Partial<Order>) => void) => Promise<unknown>)} method or what is done in the place of one request
 * @param {string} [path]
 * @param {unknown} [body]
 * @param {Hearing} [hearing]
 * @returns {Promise<any>} the answer, or the task that it was; undefined when there is none, or when it was refused or canceled
 */
export async function order(title, method, path = '', body, hearing = {}) {
  const { refused, accepted, again, revision, acceptedLosses } = hearing
  const wish = JSON.stringify([title, path, body, revision])
  if (asked.has(wish)) return
  asked.add(wish)
  const id = ++lastID
  change({ orders: [...current().orders.filter(order => order.title !== title || !order.problem), { id, title }] })
  let isAccepted = false
  /** @type {string | undefined} */
  let taskID
  const accept = () => {
    if (!isAccepted) accepted?.()
    isAccepted = true
  }
  const attempt = async (/** @type {string[]} */ losses) => {
    const { task, answer } = typeof method === 'string' ? await begin(method, path, body, revision, losses)
      : { task: undefined, answer: await method(part => tell(id, part)) }
    taskID = task?.id
    if (taskID) tell(id, { taskID })
    accept()
    return task ? endOf(task) : answer
  }
  try {
    const result = await withConsent(attempt, acceptedLosses)
    dismiss(id)
    return result
  } catch (problem) {
    const reason = reasonOf(problem)
    if (refused && !isAccepted) {
      dismiss(id)
      return refused(reason)
    }
    const kept = { id, title, taskID, problem: reason, again }
    change({ orders: current().orders.map(order => order.id === id ? kept : order) })
  } finally {
    setTimeout(() => asked.delete(wish), doubleClick)
  }
}

/**
 * Waits for what a node does in the background. The stream of changes tells of it, so that no connection is kept for it.
 * @param {ClusterTask} task
 */
async function endOf({ id }) {
  const task = await finished(id)
  if (task.outcome === 'failed') {
    // Only the report has the losses as data. Without it, the text of the problem still explains the failure.
    const losses = await call('GET', route('tasks', id)).then(report => report.error?.losses, () => undefined)
    throw losses?.length ? new LossRefusal(losses) : new Error(task.problem ?? 'The task failed.')
  }
  return task.outcome === 'done' ? task : undefined
}

/**
 * Returns a task when it has an outcome. The stream of a busy node can be late, so the node is asked about a task that it lacks.
 * @param {string} id
 */
async function finished(id) {
  const streamed = () => current().cluster.tasks.get(id)
  for (;;) {
    await Promise.race([until(streamed), pause(streamTimeout)])
    await until(() => !streamed() || streamed()?.outcome)
    /** @type {ClusterTask | undefined} */
    const task = streamed() ?? await call('GET', route('tasks', id)).then(report => report.task, () => streamed())
    if (!task) throw new Error('The result of the task is unknown because the node is not responding.')
    if (task.outcome) return task
  }
}

/** @param {number} id @param {Partial<Order>} part */
const tell = (id, part) => change({ orders: current().orders.map(order => order.id === id ? { ...order, ...part } : order) })

/** @param {number} id */
export const dismiss = id => change({ orders: current().orders.filter(order => order.id !== id) })

export const dismissRefused = () => change({ orders: current().orders.filter(order => !order.problem) })
