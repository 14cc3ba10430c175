/**
 * The tasks, newest first. A node reports the progress of a VM creation as a separate task, which is merged into its request here.
 * @param {Pick<Cluster, 'tasks'>} cluster
 * @returns {ClusterTask[]}
 */
export function tasksOf({ tasks }) {
  const all = [...tasks.values()].sort((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt))
  return all.filter(task => task.kind === 'creation').reduce((list, creation) => {
    const request = list.filter(task => task.kind === 'change' && task.subject === creation.subject && !task.outcome).pop()
    if (!request) return list
    const { step, fraction } = creation
    return list.filter(task => task !== creation).map(task => task === request ? { ...task, step, fraction } : task)
  }, all)
}

/**
 * Whether a task was created for a request of this browser tab. The title only covers the time until the node returns the task ID.
 * @param {Order} order
 * @param {ClusterTask} task
 */
export const isTaskOf = (order, task) => order.taskID === task.id || order.title === task.title

/**
 * A value that changes whenever a task finishes, whoever started it. Views use it to reload their data.
 * @param {Cluster} cluster
 * @param {string} [subject] counts only the tasks of this VM
 */
export const finishedTasksKey = ({ tasks }, subject) =>
  [...tasks.values()].filter(task => task.outcome && (!subject || task.subject === subject)).map(task => task.id).join()
