import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { exportButton } from '../parts/table.js'
import { taskHeads, TaskRow, userOf } from '../parts/task-row.js'
import { pageOf, useFilter } from '../state/address.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { finishedTasksKey, tasksOf } from '../state/tasks.js'

const pageSize = 100
const results = { '': 'All', running: 'In progress', failed: 'Failed' }

/** @param {ClusterTask} task */
const taskRecord = task => ({
  ID: task.id, Task: task.title, Object: task.subject, Result: task.outcome ?? 'running', Error: task.problem,
  User: task.requestedBy === undefined ? undefined : userOf(task), Node: task.node, Started: task.startedAt, Ended: task.endedAt,
})

/** The running and stored tasks of all nodes. */
export function TaskHistory() {
  const cluster = useCluster()
  const reason = useStore(state => refusal(state.session, 'administrator'))
  const [result, setResult] = useFilter('result')
  const [text, setText] = useState('')
  const [limit, setLimit] = useState(pageSize)
  const { answer, problem } = /** @type {Answer<ClusterTask[]>} */ (useAnswer(route('task-history'), finishedTasksKey(cluster)))
  const known = [...answer?.filter(task => task.outcome) ?? [], ...cluster.tasks.values()]
  const tasks = tasksOf({ tasks: new Map(known.map(task => [task.id, task])) }).filter(task =>
    (!result || (task.outcome ?? 'running') === result)
    && [task.title, userOf(task), task.node, task.problem].join(' ').toLowerCase().includes(text.trim().toLowerCase()))
  return h(Page, {
    title: 'Tasks', shell: `apus tasks${result === 'failed' ? ' --failed' : ''}`,
    actions: [[{ label: 'Open event log', to: pageOf('events') }, { label: 'Open audit log', to: pageOf('audit'), reason }]],
  },
    h(Heading, { title: 'Tasks', note: 'Each node keeps its last 500 tasks. The tasks of an unreachable node can be missing.' }),
    h('div.toolbar',
      h('input.input', {
        type: 'search', placeholder: 'Task, user, node or error', 'aria-label': 'Filter', value: text, onChange: event => setText(event.target.value),
      }),
      h('span.choice', { role: 'group', 'aria-label': 'Result' }, Object.entries(results).map(([value, label]) =>
        h('button', { key: value, 'aria-pressed': value === result, onClick: () => setResult(value) }, label))),
      exportButton({ name: 'tasks', rows: tasks, record: taskRecord })),
    problem && h('p.bad', { role: 'alert' }, linked(problem)),
    tasks.length > 0 ? h('table.task-table', taskHeads, h('tbody', tasks.slice(0, limit).map(task => h(TaskRow, { key: task.id, task }))))
      : !problem && h('p.quiet', answer ? 'No tasks found.' : 'Loading…'),
    tasks.length > limit && h('p.after', h('button.button', { onClick: () => setLimit(limit + pageSize) }, 'Show older tasks')))
}
