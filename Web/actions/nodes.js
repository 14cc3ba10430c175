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
  const takesNone = state === 'paused' || state === 'draining' || state === 'quarantined'
  const mayNot = refusal(session, 'administrator')
  const silence = mayNot ?? (isHere ? undefined : 'It does not answer.')
  /** @param {string} title @param {string} what @param {unknown} [body] */
  const change = (title, what, body) => () => order(`${title} ${name}`, 'POST', route('nodes', name, what), body)
  return [
    [
      {
        label: 'Drain…', key: 'd', to: pageOf('nodes', name, 'drain'),
        reason: silence ?? (state === 'draining' ? 'It is being drained.' : undefined),
      },
      {
        label: 'Pause', key: 'p', run: change('Pausing', 'pause', { drain: false }),
        reason: silence ?? (takesNone ? 'It takes no machines already.' : undefined),
      },
      {
        label: state === 'draining' ? 'Stop draining' : 'Resume', key: 'r', run: change('Resuming', 'resume', { failback: false }),
        reason: mayNot ?? (takesNone ? undefined : 'It is not paused.'),
      },
      {
        label: 'Resume, and bring its machines back', run: change('Resuming', 'resume', { failback: true }),
        reason: mayNot ?? (state === 'paused' ? undefined : 'It is not paused.'),
      },
    ],
    [
      { label: 'Start', run: change('Starting', 'start'), reason: mayNot ?? (isHere ? 'It is up.' : undefined) },
      {
        label: 'Stop…', run: () => stop(name),
        reason: silence ?? (running ? `Drain it first: it runs ${counted(running, 'machine')}.` : undefined),
      },
      { label: 'What switches it off…', to: pageOf('nodes', name, 'fencing'), reason: mayNot },
    ],
    [
      {
        label: 'Fence…', run: () => fence(name), isDangerous: true,
        reason: mayNot ?? (state !== 'isolated' ? 'It is not isolated.' : isHere ? 'Use a node that has quorum.' : undefined),
      },
      {
        label: 'Confirm that it is off…', run: () => confirmOff(name), isDangerous: true,
        reason: mayNot ?? (isHere ? 'It is up.' : undefined),
      },
      {
        label: 'Evict…', run: () => evict(name, !isHere), isDangerous: true,
        reason: mayNot ?? (machines.length ? `It owns ${counted(machines.length, 'machine')}.` : undefined),
      },
    ],
  ]
}

/** @param {string} name */
async function stop(name) {
  const yes = await ask({
    title: `Stop ${name}?`, yes: `Stop ${name}`,
    text: 'It takes no part in the cluster until it is started again, and stays a member. The host goes on running.',
  })
  if (yes !== undefined) order(`Stopping ${name}`, 'POST', route('nodes', name, 'stop'), { force: false })
}

/** @param {string} name */
async function fence(name) {
  const yes = await ask({
    title: `Fence ${name}?`, yes: `Fence ${name}`, isDangerous: true,
    text: 'Its VMs are still running. Fencing stops them like a power cut, and restarts them on other nodes.',
  })
  if (yes !== undefined) order(`Fencing ${name}`, 'POST', route('nodes', name, 'fence'))
}

/** @param {string} name */
async function confirmOff(name) {
  const yes = await ask({
    title: `Is ${name} off?`, yes: `${name} is off`, isDangerous: true, field: { label: `Write "${name}" to vouch for it.`, mustBe: name },
    text: 'Its machines start on other nodes at once. If it still runs, both would write to the same disks and destroy the data there. '
      + 'Go and look, or switch it off at its power supply.',
  })
  if (yes !== undefined) order(`Confirming that ${name} is off`, 'POST', route('nodes', name, 'confirm-off'))
}

/** @param {string} name @param {boolean} isAway */
async function evict(name, isAway) {
  const yes = await ask({
    title: `Evict ${name}?`, yes: 'Evict', isDangerous: true, field: { label: `Write "${name}" to confirm.`, mustBe: name },
    text: `Its vote and its certificate go, and it belongs to no cluster any more.${isAway ? ' Keep it off until it is erased.' : ''}`,
  })
  if (yes !== undefined) order(`Evicting ${name}`, 'POST', route('nodes', name, 'evict'), { force: isAway })
}
