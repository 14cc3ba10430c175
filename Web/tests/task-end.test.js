import assert from 'node:assert/strict'
import { test } from 'node:test'
import { current } from '../state/store.js'

// The modules of the page need these at import.
Object.assign(globalThis, { React: {}, addEventListener() {} })
const { order } = await import('../state/orders.js')

/**
 * Starts a task that the stream of changes never delivers, while all timers expire at once.
 * @param {import('node:test').TestContext} context
 * @param {string} title
 * @param {object[]} tasks the node's replies about the task, after which it stops responding
 */
function run(context, title, tasks) {
  const replies = [Response.json({ id: 'A' }, { status: 202 }), ...tasks.map(task => Response.json({ task }))]
  context.mock.method(globalThis, 'setTimeout', setImmediate)
  context.mock.method(globalThis, 'fetch', async () => replies.shift() ?? Promise.reject(new TypeError('Failed to fetch')))
  return order(title, 'POST', '/v1/machines/vm1/start')
}
const problemOf = (/** @type {string} */ title) => current().orders.find(order => order.title === title)?.problem

test('A task succeeds even if the stream of changes is late', async context => {
  const done = { id: 'A', outcome: 'done' }
  assert.deepEqual(await run(context, 'Starting vm1', [{ id: 'A' }, done]), done)
  assert.equal(problemOf('Starting vm1'), undefined)
})

test('The result of a task is unknown only if the node does not respond', async context => {
  assert.equal(await run(context, 'Starting vm2', [{ id: 'A' }]), undefined)
  assert.match(problemOf('Starting vm2') ?? '', /unknown because the node is not responding/)
})
