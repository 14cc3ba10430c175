import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { ConditionSign, Sign } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { dismiss, dismissRefused, order } from '../state/orders.js'
import { useCluster, useStore } from '../state/store.js'
import { isTaskOf, tasksOf } from '../state/tasks.js'
import { taskCondition } from '../words/conditions.js'
import { clock } from '../words/times.js'

/** @param {{ isOpen: boolean, setOpen: (isOpen: boolean) => void }} props */
export function Tasks({ isOpen, setOpen }) {
  const orders = useStore(state => state.orders)
  const all = tasksOf(useCluster())
  const running = all.filter(task => !task.outcome)
  const pending = orders.filter(order => !order.problem && !running.some(task => isTaskOf(order, task)))
  const refused = orders.filter(order => order.problem)
  const tasks = all.filter(task => task.outcome !== 'failed' || !refused.some(order => isTaskOf(order, task)))
  const ended = tasks.filter(task => task.endedAt).sort((a, b) => Date.parse(b.endedAt ?? '') - Date.parse(a.endedAt ?? ''))[0]
  const isIdle = !refused.length && !pending.length && !running.length
  return h('details.tasks', { open: isOpen, onToggle: event => setOpen(event.target.open) },
    h('summary',
      h('span.label', 'Tasks'),
      refused.slice(0, 1).map(order => h('span.task', { key: order.id, role: 'alert' },
        h(Sign, { name: 'bad', tone: 'bad', word: 'Failed' }), h('span', order.title), h('span.bad', order.problem))),
      pending.slice(0, 1).map(order => h('span.task', { key: order.id },
        h(Sign, { name: 'waiting', tone: 'quiet' }), h('span', order.title), h(TaskBar, { task: order }), h('span.quiet', order.step))),
      running.slice(0, 2).map(task => h('span.task', { key: task.id },
        h(Sign, { name: 'moving', tone: 'moving' }), h('span', task.title), h(TaskBar, { task }), task.step && h('span.quiet', task.step))),
      isIdle && h('span.quiet', 'No tasks in progress.'),
      h('span.all', 'All tasks'),
      h('span.spoken', { role: 'status' }, ended && `${ended.title}: ${taskCondition(ended).word}`)),
    h('div.list', tasks.length + orders.length === 0 ? h('p.quiet', 'No tasks in the last ten minutes.') : h('table',
      heads({ Task: '', Progress: '', User: 'less', Started: 'less', '': '' }),
      h('tbody',
        pending.map(order => h('tr', { key: `order-${order.id}` },
          h('td', h('span.condition', h(Sign, { name: 'waiting', tone: 'quiet' }), order.title)),
          h('td', { colSpan: 3 }, h(TaskBar, { task: order }), ' ', order.step),
          h('td.number', order.cancel && h('button.button.is-slim', { onClick: order.cancel }, 'Cancel')))),
        refused.map(order => h('tr', { key: `order-${order.id}` },
          h('td', h('span.condition', h(Sign, { name: 'bad', tone: 'bad', word: 'Failed' }), order.title)),
          h('td.bad', { colSpan: 3 }, order.problem),
          h('td.number',
            order.again && h('a.button.is-slim', { href: order.again, onClick: () => dismiss(order.id) }, 'Edit and retry'), ' ',
            h('button.button.is-slim', { onClick: () => dismiss(order.id) }, 'Dismiss')))),
        refused.length > 1 && h('tr', { key: 'refused' }, h('td.number', { colSpan: 5 },
          h('button.button.is-slim', { onClick: dismissRefused }, `Dismiss all ${refused.length}`))),
        tasks.map(task => h(TaskRow, { key: task.id, task }))))))
}

/** @param {{ task: ClusterTask }} props */
function TaskRow({ task }) {
  const cancel = cancelling(task)
  const page = pageOfTask(task)
  return h('tr',
    h('td', h('span.condition', h(ConditionSign, { is: taskCondition(task) }), page ? h('a', { href: page }, task.title) : task.title)),
    h('td', task.outcome ? task.problem ?? task.step ?? taskCondition(task).word : together(h(TaskBar, { task }), ' ', task.step)),
    h('td.less', task.requestedBy),
    h('td.less', clock(task.startedAt)),
    h('td.number', cancel && h('button.button.is-slim', { onClick: cancel }, 'Cancel')))
}

/** @param {{ task: { title: string, fraction?: number } }} props */
const TaskBar = ({ task }) => task.fraction === undefined ? null : h(Bar, { part: task.fraction, label: task.title, isMoving: true })

/**
 * Where it can be watched.
 * @param {ClusterTask} task
 */
function pageOfTask({ kind, subject, id }) {
  if (kind === 'migration') return `${pageOf('move')}?machines=${encodeURIComponent(subject)}&step=2&work=${id}`
  if (kind === 'validation') return `${pageOf('validate')}?step=5&work=${id}`
  if (kind === 'creation') return pageOf('machines', subject)
  if (kind === 'drain') return pageOf('nodes', subject)
}

/**
 * Each kind of task has its own way to end it.
 * @param {ClusterTask} task
 */
function cancelling({ kind, subject, id, canCancel, outcome }) {
  if (!canCancel || outcome) return undefined
  if (kind === 'migration') return () => order(`Canceling the migration of ${subject}`, 'DELETE', route('machines', subject, 'migration'))
  if (kind === 'validation') return () => order('Canceling the validation', 'DELETE', route('validations', id))
  if (kind === 'change') return () => order(`Canceling the backup of ${subject}`, 'DELETE', route('machines', subject, 'backup'))
  if (kind === 'drain') return () => order(`Resuming ${subject}`, 'POST', route('nodes', subject, 'resume'), { failback: false })
}
