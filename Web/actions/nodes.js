import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isOn, machinesByOwner } from '../state/machines.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { counted } from '../words/numbers.js'

/**
 * What can be done with a node.
 * @param {NodeStatus} node
 * @param {Cluster} cluster
 * @param {Session | null | undefined} session
 * @returns {Action[][]}
 */
export function nodeActions({ name, state: lastState }, cluster, session) {
  const member = cluster.status?.nodes.find(member => member.name === name)
  const state = member?.state ?? lastState
  const machines = machinesByOwner(cluster).get(name) ?? []
  const running = machines.filter(isOn).length
  const isHere = member?.isPresent ?? false
  const canResume = state === 'paused' || state === 'draining' || state === 'quarantined'
  const mayNot = refusal(session, 'administrator')
  const silence = mayNot ?? (isHere ? undefined : 'The node is not responding.')
  /** @param {string} title @param {string} what @param {unknown} [body] */
  const change = (title, what, body) => () => order(`${title} ${name}`, 'POST', route('nodes', name, what), body)
  return [
    [
      {
        label: 'Drain…', key: 'd', to: pageOf('nodes', name, 'drain'),
        reason: silence ?? (state === 'draining' ? 'The node is already draining.' : undefined),
      },
      {
        label: 'Pause', key: 'p', run: change('Pausing', 'pause', { drain: false }),
        reason: silence ?? (state === 'paused' || state === 'draining' ? 'The node already accepts no VMs.' : undefined),
      },
      {
        label: state === 'draining' ? 'Cancel drain' : 'Resume', key: 'r', run: change('Resuming', 'resume', { failback: false }),
        reason: mayNot ?? (canResume ? undefined : 'The node is not paused.'),
      },
      {
        label: 'Resume and fail back VMs', run: change('Resuming', 'resume', { failback: true }),
        reason: mayNot ?? (state === 'paused' ? undefined : 'The node is not paused.'),
      },
    ],
    [
      { label: 'Start', run: change('Starting', 'start'), reason: mayNot ?? (isHere ? 'The node is up.' : undefined) },
      {
        label: 'Stop…', run: () => stop(name),
        reason: silence ?? (running ? `Drain the node first. It is running ${counted(running, 'VM')}.` : undefined),
      },
      { label: 'Fencing…', to: pageOf('nodes', name, 'fencing'), reason: mayNot },
    ],
    [
      {
        label: 'Fence…', run: () => fence(name), isDangerous: true,
        reason: mayNot ?? (state !== 'isolated' ? 'The node is not isolated.' : isHere ? 'Use a node that has quorum.' : undefined),
      },
      {
        label: 'Confirm node is off…', run: () => confirmOff(name), isDangerous: true,
        reason: mayNot ?? (isHere ? 'The node is up.' : undefined),
      },
      {
        label: 'Evict…', run: () => evict(name, !isHere), isDangerous: true,
        reason: mayNot ?? (machines.length ? `The node still owns ${counted(machines.length, 'VM')}.` : undefined),
      },
    ],
  ]
}

/** @param {string} name */
async function stop(name) {
  const yes = await ask({
    title: `Stop ${name}?`, yes: `Stop ${name}`,
    text: 'The node remains a member, but does not participate in the cluster until you start it again. The host keeps running.',
  })
  if (yes !== undefined) order(`Stopping ${name}`, 'POST', route('nodes', name, 'stop'), { force: false })
}

/** @param {string} name */
async function fence(name) {
  const yes = await ask({
    title: `Fence ${name}?`, yes: `Fence ${name}`, isDangerous: true,
    text: 'The VMs on this node are still running. Fencing stops them like a power failure and restarts them on other nodes.',
  })
  if (yes !== undefined) order(`Fencing ${name}`, 'POST', route('nodes', name, 'fence'))
}

/** @param {string} name */
const confirmOff = name => ask({
  title: `Confirm that ${name} is powered off?`, yes: `Confirm ${name} is off`, isDangerous: true, field: { label: `Type "${name}" to confirm.`, mustBe: name },
  text: 'The VMs of this node restart on other nodes immediately. If the node is still running, two nodes write to the same disks '
    + 'and corrupt the data. Check the host yourself, or disconnect its power.',
  submit: (_, callbacks) =>
    order(`Confirming that ${name} is off`, 'POST', route('nodes', name, 'confirm-off'), undefined, callbacks),
})

/** @param {string} name @param {boolean} isAway */
const evict = (name, isAway) => ask({
  title: `Evict ${name}?`, yes: 'Evict', isDangerous: true, field: { label: `Type "${name}" to confirm.`, mustBe: name },
  text: `The node is removed from the cluster and loses its vote and certificate.${isAway ? ' Keep it powered off until you have erased it.' : ''}`,
  submit: (_, callbacks) =>
    order(`Evicting ${name}`, 'POST', route('nodes', name, 'evict'), { force: isAway }, callbacks),
})
