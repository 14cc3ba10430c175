import assert from 'node:assert/strict'
import { test } from 'node:test'
import { diskNameProblem, roomProblem } from '../state/machine-wish.js'
import { isTaskOf, tasksOf } from '../state/tasks.js'
import { inConsole } from '../words/commands.js'

const GiB = 2 ** 30
const volume = (label, free, deleted = 0) => ({ label, disk: { freeByteCount: free * GiB, deletedByteCount: deleted * GiB } })
const disks = (...sizes) => sizes.map((size, index) => ({ name: `data${index}`, size, isThin: false }))

test('Disks that are larger than their volume are told before anything is asked for', () => {
  assert.match(roomProblem({ volume: 'csv1', disks: disks(20) }, [volume('csv1', 8), volume('csv2', 30)]), /need 20 GiB, but csv1 has only 8 GiB free/)
  assert.equal(roomProblem({ volume: '', disks: disks(20) }, [volume('csv1', 8), volume('csv2', 30)]), undefined)
  assert.equal(roomProblem({ volume: '', disks: [{ ...disks(20)[0], isThin: true }] }, [volume('csv1', 8)]), undefined)
  assert.equal(roomProblem({ volume: '', disks: disks(9) }, [volume('csv1', 8, 2)]), undefined)
})

test('A machine and its disk have 35 characters together', () => {
  assert.equal(diskNameProblem('a'.repeat(29), [{ name: 'system' }]), undefined)
  assert.match(diskNameProblem('a'.repeat(30), [{ name: 'system' }]), /35 characters/)
})

test('A refusal names what the page has, and not a command', () => {
  const cases = [
    ['Power it off with: apus vm stop web1 --force', 'Power it off with the "Power off" action.'],
    ['Stop it first with `apus vm stop web1`. Then retry.', 'Stop it first with the "Shut down" action. Then retry.'],
    ['Start it with: apus vm start web1', 'Start it with the "Start" action.'],
    ['Cancel it with: apus vm migrate web1 --cancel', 'Cancel it with the "Cancel" button in the task list.'],
    ['See: apus vm snapshot list web-1', 'See the page of web-1.'],
    ['Delete it with: apus vm delete web1', 'Delete it with: apus vm delete web1'],
  ]
  for (const [message, expected] of cases) assert.equal(inConsole(message), expected)
})

test('A request matches its task by ID, even if the node uses a different title', () => {
  const task = { id: 'A', title: 'Starting VM web1' }
  assert.equal(isTaskOf({ title: 'Starting web1', taskID: 'A' }, task), true)
  assert.equal(isTaskOf({ title: 'Starting web2', taskID: 'B' }, task), false)
})

test('An order and the work that comes of it are one task', () => {
  const task = (id, title, startedAt, more) => ({ id, title, startedAt, ...more })
  const tasks = [
    task('1', 'Creating web1', '2027-01-01T10:00:00Z'), task('2', 'Creating web1', '2027-01-01T10:00:01Z', { fraction: .5 }),
    task('3', 'Starting web1', '2027-01-01T10:00:02Z'), task('4', 'Starting web1', '2027-01-01T09:00:00Z'),
  ]
  assert.deepEqual(tasksOf({ tasks: new Map(tasks.map(task => [task.id, task])) }).map(task => task.id), ['3', '2', '4'])
})
