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
