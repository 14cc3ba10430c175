import { h, together } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { ConditionText, Sign } from '../parts/sign.js'
import { TaskBar, taskHeads, TaskRow } from '../parts/task-row.js'
import { pageOf } from '../state/address.js'
import { dismiss, dismissRefused } from '../state/orders.js'
import { useCluster, useStore } from '../state/store.js'
import { isTaskOf, tasksOf } from '../state/tasks.js'
import { moving, taskCondition } from '../words/conditions.js'
import { taskProgress } from '../words/tasks.js'

/** @param {{ isOpen: boolean, setOpen: (isOpen: boolean) => void }} props */
export function Tasks({ isOpen, setOpen }) {
  const orders = useStore(state => state.orders)
  const all = tasksOf(useCluster())
  const running = all.filter(task => !task.outcome)
  const pending = orders.filter(order => !order.problem && !running.some(task => isTaskOf(order, task)))
  const refused = orders.filter(order => order.problem).reverse()
  const tasks = all.filter(task => task.outcome !== 'failed' || !refused.some(order => isTaskOf(order, task)))
  const ended = tasks.filter(task => task.endedAt).sort((a, b) => Date.parse(b.endedAt ?? '') - Date.parse(a.endedAt ?? ''))[0]
  return h('footer.tasks',
    // The newest failure stays visible until it is dismissed. The open list has the others.
    refused.slice(0, isOpen ? undefined : 1).map((order, index) => h(FailedRequest, { key: order.id, order },
      index === 0 && refused.length > 1 && h('button.button.is-slim', { onClick: isOpen ? dismissRefused : () => setOpen(true) },
        `${isOpen ? 'Dismiss' : 'Show'} all ${refused.length}`))),
    h('details', { open: isOpen, onToggle: event => setOpen(event.target.open) },
      h('summary',
        h('span.label', 'Tasks'),
        pending.slice(0, 1).map(order => h('span.task', { key: order.id },
          h(Sign, { name: 'waiting', tone: 'quiet' }), h('span', order.title), h(TaskBar, { task: order }), h('span.quiet', order.step))),
        running.slice(0, 2).map(task => h('span.task', { key: task.id },
          h(Sign, { name: 'moving', tone: 'moving' }), h('span', task.title), h(TaskBar, { task }), h('span.quiet', taskProgress(task)))),
        pending.length + running.length === 0 && h('span.quiet', 'No tasks in progress.'),
        h('span.all', 'Recent tasks'),
        h('span.spoken', { role: 'status' }, ended && `${ended.title}: ${taskCondition(ended).word}`)),
      h('div.list', isOpen && together(
        tasks.length + pending.length > 0 && h('table.task-table', taskHeads, h('tbody',
          pending.map(order => h('tr', { key: `order-${order.id}` },
            h('td', order.title, h('p.small.quiet', order.step)),
            h('td', h(ConditionText, { is: moving('In progress') }), ' ', h(TaskBar, { task: order })),
            h('td.number', { colSpan: 5 }, order.cancel && h('button.button.is-slim', { onClick: order.cancel }, 'Cancel')))),
          tasks.map(task => h(TaskRow, { key: task.id, task })))),
        h('p.end', tasks.length + orders.length === 0 && 'No tasks in the last hour. ',
          h('a', { href: pageOf('tasks'), onClick: () => setOpen(false) }, 'Task history'))))))
}

/** @param {{ order: Order, children?: ReactNode }} props */
const FailedRequest = ({ order: { id, title, problem = '', again }, children }) => h('div.failed',
  h(Sign, { name: 'bad', tone: 'bad', word: 'Failed' }),
  h('p', { role: 'alert' }, h('b', `${title} failed.`), ' ', linked(problem)),
  h('div.remedies',
    typeof again === 'string' ? h('a.button.is-slim', { href: again, onClick: () => dismiss(id) }, 'Edit and retry')
      : again && h('button.button.is-slim', { onClick: () => { dismiss(id); again(problem) } }, 'Edit and retry'),
    h('button.button.is-slim', { onClick: () => dismiss(id) }, 'Dismiss'),
    children))
