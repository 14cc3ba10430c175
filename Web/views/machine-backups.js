import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { linked } from '../parts/message.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { vmLabel } from '../parts/vm-name.js'
import { pageOf, withQuery } from '../state/address.js'
import { isOfOtherMachine } from '../state/backups.js'
import { route, useAnswer } from '../state/calls.js'
import { refusal } from '../state/session.js'
import { useCluster, useStore } from '../state/store.js'
import { backupTime, shortID } from '../words/backups.js'
import { bad, warning } from '../words/conditions.js'

/**
 * The address of the form that restores or verifies a backup.
 * @param {string} name
 * @param {'restore' | 'restore-files' | 'verify'} form
 * @param {KeptBackup} backup
 */
export const restorePage = (name, form, { id }) => withQuery(pageOf('machines', name, form), new URLSearchParams({ id }))

/**
 * The page with all backups of a deleted VM.
 * @param {{ name: string }} props
 */
export const MachineBackups = ({ name }) => h(Page, { title: `Backups of ${name}`, actions: [], shell: `apus backup list ${name}` },
  h(Heading, { title: `Backups of ${name}` }), h(BackupList, { name }))

/**
 * Listing backups opens every repository, so the list is not polled. It reloads when the cluster reports a new backup of the VM.
 * @param {{ name: string }} props
 */
export function BackupList({ name }) {
  const machine = useCluster().machines.get(name)
  const mayRestore = useStore(state => !refusal(state.session, 'administrator'))
  const [retries, setRetries] = useState(0)
  const version = `${machine?.backedUpAt} ${retries}`
  /** @type {Answer<RepositoryStatus[]>} */
  const repositories = useAnswer(route('cluster', 'repositories'), version)
  /** @type {Answer<KeptBackup[]>} */
  const { answer: backups, problem = repositories.problem } =
    useAnswer(repositories.answer?.length ? route('machines', name, 'backups') : undefined, version)
  if (problem) return h('p', linked(problem), ' ', h('button.button.is-slim', { onClick: () => setRetries(retries + 1) }, 'Retry'))
  if (repositories.answer?.length === 0) return h('p.quiet', 'The cluster has no backup repository.')
  if (!backups) return h('p.quiet', 'Loading…')
  if (backups.length === 0) return h('p.quiet', `There are no backups of ${vmLabel(name)}.`)
  return table({ name: `backups of ${name}`, rows: backups, record: backupRecord },
    heads({ Created: '', Plan: 'less', ID: 'less', Notes: '', '': '' }),
    h('tbody', backups.map(backup => h(BackupRow, { key: `${backup.repository} ${backup.id}`, name, backup, machine, mayRestore }))))
}

/** @param {{ name: string, backup: KeptBackup, machine?: VMStatus, mayRestore: boolean }} props machine: absent for a deleted VM */
function BackupRow({ name, backup, machine, mayRestore }) {
  const isOfOther = isOfOtherMachine(backup, machine)
  /** @param {'restore' | 'restore-files' | 'verify'} form @param {string} label */
  const link = (form, label) =>
    h('a.button.is-slim', { href: restorePage(name, form, backup), 'aria-label': `${label} from ${backupTime(backup)}` }, `${label}…`)
  return h('tr',
    h('th', { scope: 'row' }, backupTime(backup)),
    h('td.less', { title: backup.repository }, backup.plan),
    h('td.less', h('code', shortID(backup))),
    h('td',
      backup.isDamaged && h('p', h(ConditionText, { is: bad('Damaged') })),
      isOfOther && h('p', h(ConditionText, { is: warning('Different VM') })),
      (isOfOther || !machine) && backup.machineID && h('p.small.quiet', `UUID ${backup.machineID}`),
      backup.machine !== name && h('p.small.quiet', `Backed up as ${backup.machine}`)),
    h('td', mayRestore && h('div.row', link('restore', 'Restore VM'), link('restore-files', 'Restore files'), link('verify', 'Verify backup'))))
}

/** @param {KeptBackup} backup */
const backupRecord = ({ machine, machineID, date, plan, repository, id, isDamaged }) =>
  ({ VM: machine, UUID: machineID, Created: date, Plan: plan, Repository: repository, ID: id, Damaged: Boolean(isDamaged) })
