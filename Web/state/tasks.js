const sameMoment = 5000

/**
 * Every task once, the newest first: what a machine was told to do, and the work that comes of it, are two to the nodes.
 * @param {Cluster} cluster
 * @returns {ClusterTask[]}
 */
export function tasksOf({ tasks }) {
  const all = [...tasks.values()].sort((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt))
  return all.filter(task => !all.some(other => other !== task && other.title === task.title && tells(other) > tells(task)
    && Math.abs(Date.parse(other.startedAt) - Date.parse(task.startedAt)) < sameMoment))
}

/**
 * Whether a task was created for a request of this browser tab. The title only covers the time until the node returns the task ID.
 * @param {Order} order
 * @param {ClusterTask} task
 */
export const isTaskOf = (order, task) => order.taskID === task.id || order.title === task.title

/** @param {ClusterTask} task */
const tells = ({ fraction, step, canCancel }) => Number(fraction !== undefined) + Number(Boolean(step)) + Number(Boolean(canCancel))
