/**
 * Whether a backup belongs to a different VM, such as an earlier one with the same name.
 * @param {KeptBackup} backup
 * @param {VMStatus | undefined} machine the VM that has the name now
 */
export const isOfOtherMachine = ({ machineID }, machine) => Boolean(machine && machineID && machineID !== machine.machine.definition.id)

/**
 * Splits the input into guest paths, one per line. Paths can contain spaces and commas.
 * @param {string} text
 */
export const guestPaths = text => [...new Set(text.split('\n').map(line => line.trim()).filter(Boolean))]

/**
 * The places where a user can start to browse a backup: the guest's directory tree or drives, and then single file systems.
 * @param {BackupFileSystem[]} fileSystems
 * @returns {{ title: string, root: string, fileSystem?: string }[]}
 */
export function locationsOf(fileSystems) {
  const isDrive = (/** @type {BackupFileSystem} */ { mountPoint = '' }) => /^[A-Z]:$/.test(mountPoint)
  const drives = fileSystems.filter(isDrive).map(({ mountPoint, type }) => ({ title: `Drive ${mountPoint} (${type})`, root: `${mountPoint}/` }))
  const hasTree = drives.length === 0 && fileSystems.some(({ mountPoint }) => mountPoint)
  const single = fileSystems.filter(system => !isDrive(system)).map(({ device, type, mountPoint }) =>
    ({ title: `${device} (${type}${mountPoint ? `, mounted at ${mountPoint}` : ''})`, root: '/', fileSystem: device }))
  return [
    ...hasTree ? [{ title: 'All that the guest mounts', root: '/' }] : drives.sort((a, b) => a.root.localeCompare(b.root)),
    ...hasTree && single.length === 1 ? [] : single,
  ]
}

/**
 * A restore stores each path under its last name. Returns a name that two paths share, if there is one.
 * @param {string[]} paths
 */
export const repeatedName = paths =>
  paths.map(path => path.split(/^[A-Za-z]:/.test(path) ? /[\\/]/ : '/').filter(Boolean).at(-1))
    .find((name, index, names) => names.indexOf(name) < index)
