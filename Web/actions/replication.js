import { ask } from '../parts/question.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf } from '../state/address.js'
import { call, route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { machineRefusal, refusal } from '../state/session.js'
import { moment } from '../words/times.js'

/**
 * The actions of the Replication page that need no selected VM.
 * @param {SiteStatus[]} sites
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function siteActions(sites, session) {
  const reason = refusal(session, 'administrator')
  const needsSite = reason ?? (sites.length ? undefined : 'No site is paired.')
  return [
    { label: 'Replicate VMs…', key: 'n', to: pageOf('replicate'), reason: needsSite },
    { label: 'Move to another site…', to: pageOf('site-move'), reason: needsSite },
    { label: 'Schedule rehearsal…', to: pageOf('rehearsal'), reason: needsSite },
    { label: 'Create pairing token…', to: pageOf('site-token'), reason },
    { label: 'Pair with a site…', to: pageOf('add-site'), reason },
  ]
}

/**
 * The failover actions. They are offered without a selection too, because a disaster affects all replicas.
 * @param {string | undefined} name the selected replica
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export const failoverActions = (name, session) => [
  { label: 'Test failover…', to: pageOf('test-failover', ...name ? [name] : []), reason: refusal(session, 'operator') },
  { label: 'Fail over…', to: pageOf('site-failover', ...name ? [name] : []), isDangerous: true, reason: refusal(session, 'administrator') },
]

/**
 * The actions for a replicated VM, by its role.
 * @param {ReplicaStatus} status
 * @param {Session | null | undefined} session
 * @param {() => void} reload called after a change
 * @returns {Action[]}
 */
export function replicaActions({ name, role, site, uncommittedFailover }, session, reload) {
  const reason = refusal(session, 'administrator')
  const selection = { names: [name] }
  /** @type {(label: string, question: Question, title: string, send: () => Promise<unknown>) => Action} */
  const action = (label, question, title, send) =>
    ({ label, reason, isDangerous: question.isDangerous, run: () => confirm(question, title, send, reload) })
  const commit = action('Commit failover…', {
    title: `Commit the failover of ${vmLabel(name)}?`, yes: 'Commit', isDangerous: true,
    text: 'The VM keeps its current disks. Its recovery points at this site are deleted, except pinned ones.',
  }, `Committing the failover of ${name}`, () => failoverRequest(selection, 'commit'))
  switch (role) {
    case 'primary': return [
      ...uncommittedFailover ? [...failoverActions(name, session), commit] : [],
      {
        label: 'Replicate now', reason: machineRefusal(session, 'operator'),
        run: () => order(`Replicating ${name}`, 'POST', route('machines', name, 'replicate')).then(reload),
      },
      {
        label: 'Freeze and replicate', reason: machineRefusal(session, 'operator'),
        run: () => order(`Replicating ${name}`, 'POST', route('machines', name, 'replicate', 'consistent')).then(reload),
      },
      { label: 'Edit replication…', key: 'e', to: pageOf('replicate', `vm:${name}`), reason },
      { label: `Move to ${site}…`, to: pageOf('site-move', name), reason },
      action('Confirm ownership…', {
        title: `Confirm that this site owns ${vmLabel(name)}?`, yes: 'Confirm', isDangerous: true,
        text: `The VM can then start while site ${site} is unreachable. If that site has taken it over, the VM runs at both sites.`,
      }, `Confirming ownership of ${name}`, () => failoverRequest(selection, 'confirm')),
      action('Stop replication…', {
        title: `Stop the replication of ${vmLabel(name)}?`, yes: 'Stop', isDangerous: true,
        text: `The replica stays at site ${site} until you delete it there. It becomes stale, and a failover of all VMs skips it.`,
      }, `Removing the replication of ${name}`, () => call('POST', route('replicas', 'remove'), { selection })),
    ]
    case 'replica': return [
      ...failoverActions(name, session),
      action('Delete replica…', {
        title: `Delete the replica ${vmLabel(name)}?`, yes: 'Delete', isDangerous: true,
        field: { label: `Type "${vmLabel(name)}" to confirm.`, mustBe: vmLabel(name) },
        text: `Site ${site} cannot create a new replica until this one is purged or its retention period ends. Until then, `
          + 'you can undelete the replica with its recovery points.',
      }, `Removing the replication of ${name}`, () => call('POST', route('replicas', 'remove'), { selection, deletesReplicas: true })),
    ]
    case 'superseded': return [...uncommittedFailover ? [commit] : [], action('Fail back…', {
      title: `Fail back ${vmLabel(name)}?`, yes: 'Start failback',
      text: `This copy becomes a replica of the VM at site ${site}. Its current disks are kept as a pinned recovery point. `
        + `To run the VM here again, move it from site ${site} afterward.`,
    }, `Failing back ${name}`, () => failoverRequest(selection, 'failback'))]
    case 'test': return [{
      ...action('End test…', { title: `End the test of ${vmLabel(name)}?`, yes: 'Delete copy', text: 'The test copy is powered off and deleted.' },
        `Removing test copies of ${name}`, () => failoverRequest(selection, 'test', 'stop')),
      reason: refusal(session, 'operator'),
    }]
  }
}

/** @param {string} name @param {() => void} reload */
export const removeSite = (name, reload) => confirm({
  title: `Revoke the pairing with ${name}?`, yes: 'Revoke', isDangerous: true, field: { label: `Type "${name}" to confirm.`, mustBe: name },
  text: 'Replication stops in both directions. All VMs and replicas are kept.',
}, `Revoking the pairing with ${name}`, async () => {
  const { peerProblem } = /** @type {SiteRemoval} */ (await call('DELETE', route('sites', name)))
  if (peerProblem) throw new Error(`The pairing is revoked here, but site ${name} was not notified. Revoke it there too. ${peerProblem}`)
}, reload)

/** @param {string} name @param {() => void} reload */
export const runRehearsal = (name, reload) => order(`Starting rehearsal ${name}`, 'POST', route('rehearsals', name, 'run')).then(reload)

/** @param {string} name @param {() => void} reload */
export const removeRehearsal = (name, reload) => confirm({
  title: `Remove rehearsal ${name}?`, yes: 'Remove', isDangerous: true,
  text: 'The schedule and its last result are removed. If the rehearsal is in progress, it is canceled.',
}, `Removing rehearsal ${name}`, () => call('DELETE', route('rehearsals', name)), reload)

/** @param {string} tag @param {() => void} reload */
export const removeRule = (tag, reload) => confirm({
  title: `Stop the replication of VMs with the tag ${tag}?`, yes: 'Stop', isDangerous: true,
  text: 'The rule is removed. The replicas stay at the other site until you delete them there.',
}, `Removing the replication of VMs with the tag ${tag}`, () => call('POST', route('replicas', 'remove'), { selection: { tag } }), reload)

/** @param {string} name @param {RecoveryPoint} point @param {() => void} reload */
export const deletePoint = (name, { id, capturedAt }, reload) => confirm({
  title: `Delete the recovery point of ${vmLabel(name)} from ${moment(capturedAt)}?`, yes: 'Delete', isDangerous: true,
  text: 'A pinned point can be the only copy of writes that were never replicated.',
}, `Deleting a recovery point of ${name}`, () => call('DELETE', route('machines', name, 'recovery-points', id)), reload)

/** @param {Question} question @param {string} title @param {() => Promise<unknown>} send @param {() => void} reload */
async function confirm(question, title, send, reload) {
  if (await ask(question) !== undefined) await order(title, send).then(reload)
}

/**
 * Sends a request whose response reports a failure for each VM, and throws those failures.
 * @param {VMSelection} vms
 * @param {string[]} path
 */
async function failoverRequest(vms, ...path) {
  const results = /** @type {SiteFailoverResult[]} */ (await call('POST', route('site-failover', ...path), { vms }))
  const problems = results.flatMap(({ problem }) => problem ?? [])
  if (problems.length) throw new Error(problems.join(' '))
}
