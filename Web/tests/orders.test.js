import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isTaskOf, tasksOf } from '../state/tasks.js'
import { taskProgress } from '../words/tasks.js'

const GiB = 2 ** 30

test('A task shows its amount, rate and remaining time, and a stalled task shows no time', () => {
  const task = { completedBytes: 2 * GiB, totalBytes: 20 * GiB }
  assert.match(taskProgress({ ...task, bytesPerSecond: GiB, remainingSeconds: 18 }), /^2\sGiB of 20\sGiB, 1\sGiB\/s, 18\ss left$/)
  assert.match(taskProgress({ ...task, bytesPerSecond: 0 }), /GiB, no progress$/)
  assert.equal(taskProgress({}), '')
})

test('A request matches its task by ID, even if the node uses a different title', () => {
  const task = { id: 'A', title: 'Starting VM web1' }
  assert.equal(isTaskOf({ title: 'Starting web1', taskID: 'A' }, task), true)
  assert.equal(isTaskOf({ title: 'Starting web2', taskID: 'B' }, task), false)
})

test('A VM creation is merged into its request, and repeated requests stay separate', () => {
  const task = (id, kind, more) => ({ id, kind, subject: 'web1', startedAt: `2027-01-01T10:00:0${id}Z`, ...more })
  const tasks = [task('1', 'change', { outcome: 'failed' }), task('2', 'change'), task('3', 'creation', { fraction: .5 })]
  const shown = list => tasksOf({ tasks: new Map(list.map(task => [task.id, task])) }).map(({ id, fraction }) => [id, fraction])
  assert.deepEqual(shown(tasks), [['2', .5], ['1', undefined]])
  assert.deepEqual(shown([tasks[2]]), [['3', .5]])
})
