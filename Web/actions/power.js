import { ask, submitEach } from '../parts/question.js'
import { vmLabel } from '../parts/vm-name.js'
import { route } from '../state/calls.js'
import { nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { some } from '../words/numbers.js'

/**
 * Restart, pause, resume, save and reset. An action is listed only if it applies to one of the VMs.
 * @param {VMStatus[]} machines
 * @param {string | undefined} reason why the user cannot run them
 * @returns {Action[]}
 */
export function powerActions(machines, reason) {
  const running = machines.filter(machine => machine.state === 'running').map(nameOf)
  const paused = machines.filter(machine => machine.isPausedByUser).map(nameOf)
  const saved = machines.filter(machine => machine.savedAt && machine.state === 'stopped').map(nameOf)
  /** @param {string} label @param {string[]} names @param {(names: string[]) => unknown} run */
  const action = (label, names, run, isDangerous = false) => names.length ? [{ label, run: () => run(names), reason, isDangerous }] : []
  return [
    ...action('Restart…', running, restart),
    ...action('Pause', running, names => send('Pausing', 'pause', names)),
    ...action('Resume', paused, names => send('Resuming', 'resume', names)),
    ...action('Save state…', [...running, ...paused], save),
    ...action('Reset…', running, reset, true),
    ...action('Discard saved state…', saved, discard, true),
  ]
}

/**
 * The replacement of QEMU, if one of the VMs is running or paused.
 * @param {VMStatus[]} machines
 * @param {string | undefined} reason why the user cannot run it
 * @returns {Action[]}
 */
export function qemuActions(machines, reason) {
  const names = machines.filter(machine => machine.state === 'running' || machine.isPausedByUser).map(nameOf)
  return names.length ? [{ label: 'Replace QEMU…', run: () => replaceQEMU(names), reason }] : []
}

/** @param {string} title @param {string} path @param {string[]} names */
const send = (title, path, names) => names.forEach(name => order(`${title} ${name}`, 'POST', route('machines', name, path)))

/** @param {string[]} names */
const restart = names => ask({
  title: `Restart ${some(names.map(vmLabel))}?`, yes: 'Restart', text: 'The guest shuts down and starts again. Pending changes are applied.',
  choice: { label: 'Power off instead of shutting down (unsaved data is lost)' },
  submit: ({ isChecked: force }, callbacks) => submitEach(names, callbacks, (name, callbacks) =>
    order(`Restarting ${name}`, 'POST', route('machines', name, 'restart'), { force }, callbacks)),
})

/** @param {string[]} names */
async function save(names) {
  const yes = await ask({
    title: `Save the state of ${some(names.map(vmLabel))}?`, yes: 'Save state',
    text: 'The memory is written to the volume, and the VM stops. At its next start, the guest continues where it left off.',
  })
  if (yes !== undefined) send('Saving', 'save', names)
}

/** @param {string[]} names */
async function replaceQEMU(names) {
  const yes = await ask({
    title: `Replace QEMU of ${some(names.map(vmLabel))}?`, yes: 'Replace QEMU',
    text: 'The guest continues in a new process of the installed QEMU, after a pause as short as that of a live migration. '
      + 'A VM without shared memory needs free memory on its node for a copy.',
  })
  if (yes === undefined) return
  // One at a time, because each copy needs the free memory of the node.
  for (const name of names) await order(`Replacing QEMU of ${name}`, 'POST', route('machines', name, 'replace-qemu'))
}

/** @param {string[]} names */
async function reset(names) {
  const yes = await ask({
    title: `Reset ${some(names.map(vmLabel))}?`, yes: 'Reset', isDangerous: true,
    text: 'The guest boots again without shutting down. Data that it has not written to disk is lost.',
  })
  if (yes !== undefined) send('Resetting', 'reset', names)
}

/** @param {string[]} names */
async function discard(names) {
  const yes = await ask({
    title: `Discard the saved state of ${some(names.map(vmLabel))}?`, yes: 'Discard', isDangerous: true,
    text: 'The saved memory is deleted. At its next start, the guest boots as after a power failure.',
  })
  if (yes === undefined) return
  for (const name of names) order(`Discarding the saved state of ${name}`, 'DELETE', route('machines', name, 'saved-state'))
}
