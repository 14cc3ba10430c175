import { ask } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { previewImpact } from '../state/protection-impact.js'
import { refusal } from '../state/session.js'
import { current } from '../state/store.js'
import { hasName } from '../words/names.js'
import { checkAction } from './repositories.js'

/**
 * The actions of the Backups page that need no selected plan.
 * @param {Session | null | undefined} session
 * @returns {Action[]}
 */
export function generalBackupActions(session) {
  const reason = refusal(session, 'administrator')
  return [
    { label: 'Create plan…', key: 'n', to: pageOf('create-backup-plan'), reason },
    { label: 'Restore VM…', key: 'r', run: restoreByName, reason },
    { label: 'Manage repositories', to: pageOf('repositories') },
    { label: 'Show encryption key', to: pageOf('backup-key'), reason },
  ]
}

/**
 * What can be done with a plan by which machines are backed up.
 * @param {BackupPlanStatus} status
 * @param {Session | null | undefined} session
 * @param {Order[]} orders the requests of this browser tab
 * @param {() => void} reload called after a change
 * @returns {Action[][]}
 */
export function backupActions({ plan: { name, repository }, run }, session, orders, reload) {
  const isUnderWay = run && !run.endedAt ? 'A backup run is in progress.' : undefined
  return [
    [{
      label: 'Back up now', key: 'b', run: () => order(`Starting the backup plan ${name}`, 'POST', route('cluster', 'backups', name, 'run')).then(reload),
      reason: refusal(session, 'operator') ?? isUnderWay,
    }, {
      label: 'Edit plan…', key: 'e', to: pageOf('backups', name, 'edit'), reason: refusal(session, 'administrator'),
    }, checkAction(repository, session, orders, reload)],
    [{
      label: 'Remove plan…', run: () => remove(name, repository).then(reload), isDangerous: true, reason: refusal(session, 'administrator'),
    }],
  ]
}

async function restoreByName() {
  const name = await ask({
    title: 'Restore a VM', yes: 'Find backup', field: { label: 'VM name' },
    text: 'Enter the name of an existing or a deleted VM. The next page shows its newest backup.',
  })
  if (name === undefined) return
  const vm = [...current().cluster.machines.values()].find(({ machine }) => hasName(machine.definition, name.trim()))
  go(pageOf('machines', vm?.machine.definition.name ?? name.trim(), 'restore'))
}

/** @param {string} name @param {string} repository */
async function remove(name, repository) {
  const { warnings, acceptedLosses } = await previewImpact({ removedPlans: [name] })
  const yes = await ask({
    title: `Remove the backup plan ${name}?`, yes: 'Remove', isDangerous: true,
    text: `Existing backups are kept in ${repository}.`, warnings,
  })
  if (yes !== undefined) await order(`Removing the backup plan ${name}`, 'DELETE', route('cluster', 'backups', name), undefined, { acceptedLosses })
}
