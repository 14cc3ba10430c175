import { h, together, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { go, pageOf } from '../state/address.js'
import { guestPaths, isOfOtherMachine } from '../state/backups.js'
import { call, route, useAnswer } from '../state/calls.js'
import { freeName } from '../state/machines.js'
import { order } from '../state/orders.js'
import { useRestoreWarnings } from '../state/protection-impact.js'
import { useCluster, useStore } from '../state/store.js'
import { restorePage } from '../views/machine-backups.js'
import { backupTime, shortID } from '../words/backups.js'
import { nameProblem } from './machine-hardware.js'
import { VolumeField } from './volume-field.js'
import { Close, Problem, Wizard } from './wizard.js'

/** @typedef {{ name: string, id?: string }} Props name: of an existing or a deleted VM; id: of the backup, absent for the newest */

/**
 * Looks up the backup to restore. The restore request then uses its ID, so a newer backup cannot take its place.
 * @param {Props} props
 * @returns {Answer<KeptBackup>}
 */
const useSelectedBackup = ({ name, id }) => useAnswer(route('cluster', 'backups', 'select'), undefined, { machine: name, id })

/** @param {string} name @param {Cluster} cluster */
const returnPage = (name, cluster) => cluster.machines.has(name) ? pageOf('machines', name) : pageOf('backups')

/**
 * Restores a backup as a new VM.
 * @param {Props} props
 */
export function RestoreVM({ name, id }) {
  const cluster = useCluster()
  const { answer: backup, problem } = useSelectedBackup({ name, id })
  const [typedName, setTypedName] = useState(/** @type {string | undefined} */ (undefined))
  const [volume, setVolume] = useState('')
  const [start, setStart] = useState(false)
  const [error, setError] = useState('')
  const newName = typedName ?? (cluster.machines.has(name) ? freeName(`${name}-restored`, cluster) : name)
  const invalidName = nameProblem(newName, cluster)
  const warnings = useRestoreWarnings(backup, invalidName ? '' : newName)
  const restore = backup && (() => {
    setError('')
    return order(`Restoring ${name} from a backup`, 'POST', route('cluster', 'backups', 'restore'),
      { machine: name, id: backup.id, name: newName, volume: volume || undefined, start },
      { refused: setError, accepted: () => go(pageOf('machines')), again: restorePage(name, 'restore', backup) })
  })
  return h(Wizard, { title: name, cancel: returnPage(name, cluster), steps: [{
    title: 'Restore as a new VM', word: 'Restore VM', next: restore, isReady: warnings !== undefined,
    show: () => together(
      h(SelectedBackup, { name, backup, problem }),
      backup && together(
        h('div.fields',
          h(TextField, {
            label: 'Name of the new VM', hint: invalidName, value: newName, set: setTypedName,
            attributes: { autoFocus: true, 'aria-invalid': invalidName !== undefined },
          }),
          h(VolumeField, { value: volume, set: setVolume })),
        h('div.after', h(CheckField, {
          label: 'Start the VM immediately', isOn: start, set: setStart,
          hint: start ? 'The VM gets thin disks, which are restored while it runs.' : 'Otherwise the disks are copied first and the VM stays stopped.',
        })),
        start && cluster.machines.has(name)
          && h('p.after', `The restored guest can have the same host name and static IP addresses as ${name}.`),
        warnings ? h(WarningList, { warnings }) : newName && !invalidName && h('p.quiet.after', 'Checking the protection of the restored VM…')),
      h(Problem, { text: error })),
  }] })
}

/**
 * Copies files from a backup to a directory on the node that serves the console.
 * @param {Props} props
 */
export function RestoreFiles({ name, id }) {
  const back = returnPage(name, useCluster())
  const node = useStore(state => state.session?.node)
  const { answer: backup, problem } = useSelectedBackup({ name, id })
  const [paths, setPaths] = useState('')
  const [folder, setFolder] = useState('')
  const [fileSystem, setFileSystem] = useState('')
  const [isRunning, setRunning] = useState(false)
  const [result, setResult] = useState(/** @type {RestoredFiles | undefined} */ (undefined))
  // Errors go to the task list, because the user can leave this page before a long restore fails.
  const restore = backup && (async () => {
    setRunning(true)
    const request = { machine: name, id: backup.id, paths: guestPaths(paths), folder: folder.trim(), fileSystem: fileSystem.trim() || undefined }
    setResult(await order(`Restoring files of ${name}`, () => call('POST', route('cluster', 'backups', 'restore-files'), request), '', request,
      { again: restorePage(name, 'restore-files', backup) }))
    setRunning(false)
  })
  return h(Wizard, { title: name, cancel: back, steps: [result ? {
    title: 'Restore files', buttons: () => h(Close, { to: back }),
    show: () => h('p', { role: 'status' },
      `The files from the backup of ${backupTime(result.backup)} are in `, h('code', result.folder), ` on ${result.node}.`),
  } : {
    title: 'Restore files', word: 'Restore files', next: restore, isReady: guestPaths(paths).length > 0 && folder.trim().startsWith('/'),
    show: () => together(
      h(SelectedBackup, { name, backup, problem }),
      backup && h('div.fields',
        h(TextField, {
          label: 'Paths in the guest', hint: 'One absolute path per line, such as /etc/nginx or C:\\Users\\anna.', tag: 'textarea',
          value: paths, set: setPaths, attributes: { autoFocus: true, rows: 4 },
        }),
        h(TextField, {
          label: 'Target directory', hint: `An absolute path on ${node}. The directory must be empty or not exist yet.`,
          value: folder, set: setFolder, attributes: { placeholder: `/var/tmp/${name}` },
        }),
        h(TextField, {
          label: 'File system', hint: 'Optional, such as /dev/sdb1. By default, the file systems that the guest mounts are used.',
          value: fileSystem, set: setFileSystem,
        })),
      isRunning && h('p.after', { role: 'status' }, 'The files are being restored. Keep this browser tab open.')),
  }] })
}

/**
 * States which backup the restore uses, or why none was found.
 * @param {{ name: string, backup?: KeptBackup, problem?: string }} props
 */
function SelectedBackup({ name, backup, problem }) {
  const machine = useCluster().machines.get(name)
  const list = h('p', h('a', { href: pageOf('machines', name, 'backups') }, `Select from all backups of ${name}`))
  if (!backup) return problem ? together(h(Problem, { text: problem }), list) : h('p.quiet', 'Loading…')
  return together(
    h('p', `This restore uses backup ${shortID(backup)} of ${backup.machine}, created on ${backupTime(backup)} by the plan ${backup.plan}`,
      backup.repository && together(' in ', h('bdi', backup.repository)), '.'),
    list,
    isOfOtherMachine(backup, machine) && h(Problem, { text: `This backup belongs to a different VM (UUID ${backup.machineID}), not to the current ${name}.` }),
    backup.isDamaged && h(Problem, { text: 'The last repository check found this backup damaged. Select another backup if you can.' }))
}
