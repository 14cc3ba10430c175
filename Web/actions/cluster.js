import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { isLoaded } from '../state/cluster.js'
import { volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { hasOneNode, hidesQuorum } from '../state/setup.js'
import { counted } from '../words/numbers.js'
import { configurationActions } from './configuration.js'

/** @typedef {Session | null | undefined} MaybeSession */

/** @param {Cluster} cluster @param {MaybeSession} session @returns {Action} */
export const createMachine = (cluster, session) => ({
  label: 'Create VM…', key: 'c', to: pageOf('create-machine'),
  reason: refusal(session, 'operator') ?? (volumesOf(cluster).length ? undefined
    : isLoaded(cluster, 'disks') ? 'Create a volume first.' : 'The state of the volumes is unknown.'),
})

/** @param {MaybeSession} session @returns {Action} */
export const validate = session =>
  ({ label: 'Validate configuration…', key: 'v', to: pageOf('validate'), reason: refusal(session, 'operator') })

/** @param {MaybeSession} session @returns {Action} */
export const addNode = session =>
  ({ label: 'Add node…', key: 'a', to: pageOf('add-node'), reason: refusal(session, 'administrator') })

/** @param {MaybeSession} session @returns {Action} */
export const writeNote = session =>
  ({ label: 'Add note to event log…', key: 'n', run: note, reason: refusal(session, 'operator') })

/** @param {MaybeSession} session @returns {Action} */
export const addVolume = session =>
  ({ label: 'Create volume…', to: pageOf('add-volume'), reason: refusal(session, 'administrator') })

/** @param {MaybeSession} session @returns {Action} */
export const automaticBalancing = session =>
  ({ label: 'Automatic balancing…', to: pageOf('balancing'), reason: refusal(session, 'administrator') })

/** @param {Cluster} cluster @param {MaybeSession} session @returns {Action[]} */
export function quorumActions({ status }, session) {
  if (hidesQuorum({ status })) return []
  const mayNot = refusal(session, 'administrator')
  const isInMaintenance = status?.witness?.condition === 'maintenance'
  return [
    { label: 'Configure quorum and witness…', key: 'q', to: pageOf('quorum'), reason: mayNot },
    {
      label: isInMaintenance ? 'End witness maintenance' : 'Start witness maintenance',
      run: () => setMaintenance(!isInMaintenance), reason: mayNot ?? (status?.witness ? undefined : 'No witness is configured.'),
    },
  ]
}

/** @param {Cluster} cluster @param {MaybeSession} session @returns {Action[][]} */
export function clusterActions(cluster, session) {
  const { status, machines } = cluster
  const mayNot = refusal(session, 'administrator')
  return [
    [createMachine(cluster, session), validate(session), addNode(session), addVolume(session)],
    [
      ...quorumActions(cluster, session),
      ...hasOneNode(cluster) ? [] : [
        { label: 'Balance VMs…', to: pageOf('balance'), reason: refusal(session, 'operator') },
        automaticBalancing(session),
        { label: 'What if nodes fail…', to: pageOf('what-if') },
      ],
      { label: 'Memory overcommit…', run: () => promiseMemory(status?.memoryPercent ?? 100, status?.memoryRevision), reason: mayNot },
      { label: 'Retention of deleted VMs…', run: () => setRetention(status?.deletedRetentionSeconds ?? 0), reason: mayNot },
      writeNote(session),
    ],
    configurationActions(session),
    [
      ...hidesQuorum(cluster) ? [] : [{
        label: 'Force quorum…', run: forceQuorum, isDangerous: true,
        reason: mayNot ?? (status?.isOpen ? 'The cluster has quorum.' : undefined),
      }],
      {
        label: 'Destroy cluster…', run: () => destroy(status?.cluster ?? ''), isDangerous: true,
        reason: mayNot ?? (machines.size ? `The cluster still has ${counted(machines.size, 'VM')}.` : undefined),
      },
    ],
  ]
}

/** @param {boolean} isWitnessInMaintenance */
const setMaintenance = isWitnessInMaintenance => {
  const title = `${isWitnessInMaintenance ? 'Starting' : 'Ending'} witness maintenance`
  order(title, 'POST', route('cluster', 'quorum'), { isWitnessInMaintenance })
}

/** @param {number} now in percent @param {string} [revision] */
const promiseMemory = (now, revision) => ask({
  title: 'Memory overcommit', yes: 'Save', field: { label: 'Limit (percent of host memory)', first: String(now) },
  text: 'Guests allocate memory on first use. Above 100%, a host can run out of memory, and Linux then kills a VM.',
  submit: ({ text }, callbacks) =>
    order('Changing memory overcommit', 'POST', route('cluster', 'memory'), { percent: Number(text) || 0 }, { ...callbacks, revision }),
})

/** @param {number} seconds */
const setRetention = seconds => ask({
  title: 'Retention of deleted VMs', yes: 'Save', field: { label: 'Period (days)', first: String(seconds / 86400) },
  text: 'Apus keeps deleted VMs and replaced disks for this time, unless you purge them. A shorter period applies only to later deletions.',
  // The node rejects -1, so that an empty or invalid field never means zero days.
  submit: ({ text }, callbacks) => order('Changing the retention period', 'POST', route('cluster', 'retention'),
    { seconds: /^\d+(\.\d+)?$/.test(text.trim()) ? Math.round(Number(text) * 86400) : -1 }, callbacks),
})

const note = () => ask({
  title: 'Add a note', text: 'The note is recorded in the event log with your user name. You cannot remove it.', yes: 'Add note', field: { label: 'Note' },
  submit: ({ text }, callbacks) => order('Adding a note', 'POST', route('cluster', 'events'), { sentence: text }, callbacks),
})

const forceQuorum = () => ask({
  title: 'Force quorum without a majority?', yes: 'Force quorum', isDangerous: true, field: { label: 'Reason (recorded in the event log)' },
  text: 'Power off the unreachable nodes first. If they are still running, a VM can run twice (split-brain) and corrupt its disks. '
    + 'Configuration changes that those nodes made in the meantime are lost.',
  submit: ({ text }, callbacks) => order('Forcing quorum', 'POST', route('cluster', 'quorum', 'force'), { reason: text }, callbacks),
})

/** @param {string} name */
const destroy = name => ask({
  title: `Destroy the cluster ${name}?`, text: 'All nodes become standalone nodes. The data on the volumes is kept.',
  yes: 'Destroy cluster', isDangerous: true, field: { label: `Type "${name}" to confirm.`, mustBe: name },
  submit: (_, callbacks) =>
    order(`Destroying cluster ${name}`, 'POST', route('cluster', 'destroy'), { name, force: false, localOnly: false }, callbacks),
})
