import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { CheckField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { vmLabel } from '../parts/vm-name.js'
import { go, pageOf } from '../state/address.js'
import { useRestorePreview, useSelectedBackup } from '../state/backup-selection.js'
import { guestPaths, isOfOtherMachine, repeatedName } from '../state/backups.js'
import { route, useAnswer } from '../state/calls.js'
import { freeName, vmNameProblem } from '../state/machines.js'
import { order } from '../state/orders.js'
import { useCluster, useStore } from '../state/store.js'
import { finishedTasksKey } from '../state/tasks.js'
import { restorePage } from '../views/machine-backups.js'
import { backupTime, shortID } from '../words/backups.js'
import { bytes } from '../words/numbers.js'
import { clock } from '../words/times.js'
import { BackupBrowser } from './backup-browser.js'
import { EncryptionField } from './encryption-field.js'
import { VolumeField } from './volume-field.js'
import { Close, Problem, Wizard } from './wizard.js'

/** @typedef {{ name: string, id?: string }} Props name: of an existing or a deleted VM; id: of the backup, absent for the newest */

/** @param {string} name @param {Cluster} cluster */
const returnPage = (name, cluster) => cluster.machines.has(name) ? pageOf('machines', name) : pageOf('backups')

/**
 * Restores a backup as a new VM, or in place of the existing one.
 * @param {Props} props
 */
export function RestoreVM({ name, id }) {
  const cluster = useCluster()
  const [typedName, setTypedName] = useState(/** @type {string | undefined} */ (undefined))
  const [volume, setVolume] = useState('')
  const [chosenStart, setStart] = useState(/** @type {boolean | undefined} */ (undefined))
  const [error, setError] = useState('')
  const [isInPlace, setInPlace] = useState(false)
  const [isEncrypted, setEncrypted] = useState(false)
  const [confirmation, setConfirmation] = useState('')
  // A restore in place powers the VM off, so it starts the VM again by default, as the CLI does.
  const start = chosenStart ?? isInPlace
  const newName = typedName ?? (cluster.machines.has(name) ? freeName(`${vmLabel(name)}-restored`, cluster) : name)
  const invalidName = vmNameProblem(newName, cluster)
  const { backup, problem, warnings } = useRestorePreview(name, id, invalidName || isInPlace ? '' : newName)
  const restore = backup && (() => {
    setError('')
    const request = { id: backup.id, volume: volume || undefined, start }
    const callbacks = { refused: setError, accepted: () => go(pageOf('machines')), again: restorePage(name, 'restore', backup) }
    return isInPlace ? order(`Restoring ${name} in place`, 'POST', route('machines', name, 'backups', 'restore'), request, callbacks)
      : order(`Restoring ${name} from a backup`, 'POST', route('cluster', 'backups', 'restore'),
        { ...request, machine: name, name: newName, isEncrypted: isEncrypted || undefined }, callbacks)
  })
  return h(Wizard, { title: vmLabel(name), cancel: returnPage(name, cluster), steps: [{
    title: isInPlace ? 'Restore in place' : 'Restore as a new VM', word: 'Restore VM', next: restore,
    isReady: isInPlace ? confirmation === vmLabel(name) : warnings !== undefined,
    show: () => together(
      h(SelectedBackup, { name, backup, problem }),
      backup && together(
        (isInPlace || cluster.machines.has(name)) && h(CheckField, {
          label: 'Restore in place', isOn: isInPlace, set: setInPlace, hint: `${name} keeps its name, UUID, tags and protection.`,
        }),
        h('div.fields',
          isInPlace ? h(TextField, { label: `Type "${vmLabel(name)}" to confirm`, value: confirmation, set: setConfirmation }) : h(TextField, {
            label: 'Name of the new VM', hint: invalidName, value: newName, set: setTypedName,
            attributes: { autoFocus: true, 'aria-invalid': invalidName !== undefined },
          }),
          h(VolumeField, { value: volume, set: setVolume, automatic: isInPlace ? 'current volume' : undefined })),
        h('div.after', h(CheckField, {
          label: 'Start the VM immediately', isOn: start, set: setStart,
          hint: start ? 'The VM gets thin disks, which are restored while it runs.' : 'Otherwise the disks are copied first and the VM stays stopped.',
        })),
        !isInPlace && !cluster.machines.get(name)?.machine.encryption && h(EncryptionField, { isOn: isEncrypted, set: setEncrypted, volume }),
        !isInPlace && cluster.machines.has(name)
          && h('p.after', `While ${name} exists, its copy gets the isolated network restored-copies. Connect it later on its Hardware tab.`),
        isInPlace ? h(WarningList, { warnings: [
          `${name} is powered off, and gets the disks and hardware of the backup.`,
          'Its current disks and snapshots are kept as a deleted VM for the retention period.',
        ] }) : warnings ? h(WarningList, { warnings }) : newName && !invalidName && h('p.quiet.after', 'Checking the protection of the restored VM…')),
      h(Problem, { text: error })),
  }] })
}

/**
 * Restores files from a backup for download, or to a directory on the node that serves the console.
 * @param {Props} props
 */
export function RestoreFiles({ name, id }) {
  const back = returnPage(name, useCluster())
  const node = useStore(state => state.session?.node)
  const { answer: backup, problem } = useSelectedBackup(name, id)
  const [paths, setPaths] = useState('')
  const [folder, setFolder] = useState('')
  const [fileSystem, setFileSystem] = useState(/** @type {string | undefined} */ (undefined))
  const [isRunning, setRunning] = useState(false)
  const [usesDirectory, setUsesDirectory] = useState(false)
  const [savedIn, setSavedIn] = useState('')
  const [error, setError] = useState('')
  const selected = guestPaths(paths)
  const repeated = repeatedName(selected)
  const restore = backup && (async () => {
    setError('')
    setRunning(true)
    const request = { machine: name, id: backup.id, paths: selected, folder: usesDirectory ? folder.trim() : undefined, fileSystem }
    const path = usesDirectory ? route('cluster', 'backups', 'restore-files') : route('restored-files')
    const done = await order(`Restoring files of ${name}`, 'POST', path, request, { refused: setError, again: restorePage(name, 'restore-files', backup) })
    if (done && request.folder) setSavedIn(request.folder)
    setRunning(false)
  })
  return h(Wizard, { title: vmLabel(name), cancel: back, steps: [backup && savedIn ? {
    title: 'Restore files', buttons: () => h(Close, { to: back }),
    show: () => h('p', { role: 'status' }, `The files from the backup of ${backupTime(backup)} are in `, h('code', savedIn), ` on ${node}.`),
  } : {
    title: 'Restore files', word: 'Restore files', next: restore,
    isReady: selected.length > 0 && repeated === undefined && (!usesDirectory || folder.trim().startsWith('/')),
    show: () => together(
      h(SelectedBackup, { name, backup, problem }),
      backup && together(
        h(BackupBrowser, { name, id: backup.id, selected, select: paths => setPaths(paths.join('\n')), setFileSystem }),
        h('div.fields', h(TextField, {
          label: 'Selected paths', tag: 'textarea', value: paths, set: setPaths, attributes: { rows: 3, 'aria-invalid': repeated !== undefined },
          hint: repeated === undefined ? 'Select files and directories above, or enter one absolute path per line.'
            : `Two paths have the name "${repeated}". Restore them separately, or select a directory that contains them.`,
        })),
        h('div.after', h(CheckField, {
          label: 'Save to a directory on the node', hint: 'Otherwise you download the files.', isOn: usesDirectory, set: setUsesDirectory,
        })),
        usesDirectory && h('div.fields', h(TextField, {
          label: 'Target directory', hint: `An absolute path on ${node}. The directory must be empty or not exist yet.`,
          value: folder, set: setFolder, attributes: { placeholder: `/var/tmp/${name}` },
        }))),
      isRunning && h('p.after', { role: 'status' }, 'The files are being restored. You can leave this page and return later.'),
      h(Problem, { text: error }),
      h(Downloads, { name })),
  }] })
}

/**
 * The restored files of a VM that this node offers. The browser streams a link to disk, so a download can be larger than its memory.
 * @param {{ name: string }} props
 */
function Downloads({ name }) {
  /** @type {Answer<PreparedDownload[]>} */
  const { answer = [], problem } = useAnswer(route('restored-files'), finishedTasksKey(useCluster(), name))
  const downloads = answer.filter(({ machine }) => machine === name)
  const element = useRef(/** @type {HTMLElement | null} */ (null))
  useEffect(() => { if (downloads.length) element.current?.scrollIntoView({ block: 'nearest' }) }, [downloads[0]?.id])
  return h('div', { ref: element, 'aria-live': 'polite' }, h(Problem, { text: problem }),
    downloads.map(({ id, fileName, byteCount, expiresAt }) => h('p.after', { key: id },
      h('a.button', { href: route('restored-files', id), download: fileName }, `Download ${fileName}`),
      h('small.quiet', ` ${bytes(byteCount)}, available until ${clock(expiresAt)}`))))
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
