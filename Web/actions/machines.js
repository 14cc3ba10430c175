import { ask, submitEach } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { displayNameOf, isOn, isTemplate, nameOf } from '../state/machines.js'
import { order } from '../state/orders.js'
import { previewImpact } from '../state/protection-impact.js'
import { mayRunHere } from '../state/replication.js'
import { machineRefusal, refusal } from '../state/session.js'
import { hasOneNode } from '../state/setup.js'
import { current } from '../state/store.js'
import { inactiveReason } from '../words/conditions.js'
import { counted, some } from '../words/numbers.js'
import { backupActions, diskActions, snapshotAction } from './copies.js'
import { powerActions, qemuActions } from './power.js'
import { templateActions } from './templates.js'
import { virtioActions } from './virtio.js'
import { editAction } from './vm-settings.js'

/**
 * The actions for one VM or several, grouped by task.
 * @param {VMStatus[]} machines
 * @param {Session | null | undefined} session
 * @returns {ActionGroup[]}
 */
export function machineActions(machines, session) {
  const names = machines.map(nameOf)
  const on = machines.filter(isOn)
  // A VM in an unknown state can be running. Its owner can power it off if only QEMU is unresponsive.
  const unknown = machines.filter(machine => machine.state === 'unknown')
  const unknownReason = unknown.length ? inactiveReason(unknown[0]) : undefined
  const hung = unknown.filter(machine => machine.processID)
  // Starting a VM that waits for its dependencies skips the wait.
  const off = machines.filter(machine => mayRunHere(machine) && machine.state !== 'unknown')
    .filter(machine => !isOn(machine) || (machine.state === 'starting' && machine.policy?.startAfter))
  const isOne = machines.length === 1
  const mayNot = machineRefusal(session, 'operator')
  const mayNotHere = refusal(session, 'operator')
  const mayNotIfOff = mayNot ?? (on.length ? undefined : unknownReason ?? (isOne ? 'The VM is not running.' : 'None of the VMs is running.'))
  const mayNotIfOn = mayNot ?? (off.length ? undefined : !machines.every(mayRunHere) ? 'A VM that another site owns cannot start here.'
    : unknownReason ?? (isOne ? 'The VM is already running.' : 'All VMs are already running.'))
  const startable = off.filter(machine => !isTemplate(machine))
  const stopped = off.filter(machine => !isOn(machine))
  const canMove = !hasOneNode(current().cluster)
  const query = (/** @type {string[]} */ names) => names.map(name => `machines=${encodeURIComponent(name)}`).join('&')
  const [vm] = machines
  const moves = canMove && stopped.length
    ? [{ label: 'Move to node…', to: `${pageOf('move-stopped')}?${query(stopped.map(nameOf))}`, reason: mayNot }] : []
  const deletion = {
    label: 'Delete…', run: () => remove(machines), isDangerous: true,
    reason: mayNotHere ?? (on.length ? 'Running VMs cannot be deleted.' : unknownReason),
  }
  const powerGroup = group('Power', [
    ...on.length < machines.length || off.length
      ? [{ label: 'Start', run: () => start(startable), reason: mayNotIfOn ?? (startable.length ? undefined : 'A template cannot be started.') }] : [],
    { label: 'Shut down…', key: 's', run: () => shutDown(on), reason: mayNotIfOff },
    ...powerActions(machines, mayNot),
    { label: 'Power off…', run: () => turnOff([...on, ...hung]), isDangerous: true, reason: hung.length ? mayNot : mayNotIfOff },
  ])
  const migration = canMove ? [{ label: 'Migrate…', key: 'm', to: `${pageOf('move')}?${query(names)}`, reason: mayNotIfOff }] : []
  if (!isOne) return [powerGroup, group('Manage', [...migration, ...moves, ...qemuActions(machines, mayNot), deletion])]

  const ifKnown = (/** @type {Action[]} */ actions) => actions.map(action => ({ ...action, reason: action.reason ?? unknownReason }))
  const settings = { label: 'Edit settings…', key: 'e', to: pageOf('machines', names[0], isTemplate(vm) ? 'options' : 'hardware'), reason: mayNot ?? unknownReason }
  const cloudInit = { label: 'Edit cloud-init…', to: pageOf('machines', names[0], 'cloud-init'), reason: mayNot ?? unknownReason }
  const naming = [editAction(vm, session, 'Rename…', 'name'), { label: 'Clone…', to: pageOf('machines', names[0], 'clone'), reason: mayNotHere ?? unknownReason }]
  const data = [group('Backup', ifKnown(backupActions(vm, session)), true), group('Disks', ifKnown(diskActions(vm, session)), true)]
  const conversion = templateActions(vm, mayNotHere ?? unknownReason)
  if (isTemplate(vm)) return [group('Template', conversion), group('Manage', [settings, cloudInit, ...naming, ...moves, deletion]), ...data]
  return [
    powerGroup,
    group('Console', [
      { label: 'Open console', key: 'o', to: pageOf('machines', names[0], 'screen'), reason: mayNotIfOff ?? screenReason(vm) },
      { label: 'Open serial console', to: pageOf('machines', names[0], 'serial'), reason: mayNotIfOff },
      changeISO(vm, session),
    ]),
    group('Manage', [
      ...migration, ...moves, ...ifKnown([snapshotAction(vm, session)]), settings,
      { label: 'High availability…', key: 'w', to: pageOf('machines', names[0], 'policy'), reason: mayNotHere }, ...naming, deletion,
    ]),
    ...data,
    group('Advanced', [cloudInit, ...virtioActions(vm, mayNot ?? unknownReason), ...conversion, ...qemuActions(machines, mayNot)], true),
  ]
}

/** @param {string} title @param {Action[]} actions @returns {ActionGroup} */
const group = (title, actions, isFolded = false) => Object.assign(actions, { title, isFolded })

/** @param {VMStatus} vm @param {Session | null | undefined} session */
export const changeISO = (vm, session) => editAction(vm, session, 'Change ISO…', 'drive')

/**
 * Why there is no picture of its screen.
 * @param {VMStatus} machine
 */
export const screenReason = machine =>
  !machine.machine.definition.vnc ? 'The VM has no display. Use the serial console.' : isOn(machine) ? undefined : inactiveReason(machine)

/** @param {VMStatus[]} machines */
const start = machines => machines.forEach(machine =>
  order(`Starting ${nameOf(machine)}`, 'POST', route('machines', nameOf(machine), 'start'), undefined,
    { again: pageOf('machines', nameOf(machine), 'hardware') }))

/** @param {VMStatus[]} machines @param {boolean} force */
const stop = (machines, force) => machines.forEach(machine =>
  order(`${force ? 'Powering off' : 'Shutting down'} ${nameOf(machine)}`, 'POST', route('machines', nameOf(machine), 'stop'), { force }))

/** @param {VMStatus[]} machines */
async function shutDown(machines) {
  const yes = await ask({
    title: `Shut down ${some(machines.map(displayNameOf))}?`, yes: 'Shut down',
    text: 'The guest receives a shutdown request and shuts down gracefully.',
  })
  if (yes !== undefined) stop(machines, false)
}

/** @param {VMStatus[]} machines */
async function turnOff(machines) {
  const yes = await ask({
    title: `Power off ${some(machines.map(displayNameOf))}?`, yes: 'Power off', isDangerous: true,
    text: 'Powering off is like pulling the power cord. Data that the guest has not written to disk is lost.',
  })
  if (yes !== undefined) stop(machines, true)
}

/** @param {VMStatus[]} machines */
async function remove(machines) {
  const what = machines.length === 1 ? displayNameOf(machines[0]) : counted(machines.length, 'VM')
  ask({
    title: `Delete ${some(machines.map(displayNameOf))}?`, yes: 'Delete', isDangerous: true,
    text: 'The disks are kept for the retention period of the cluster, and use volume space. '
      + `Until then, you can undelete ${machines.length === 1 ? 'the VM' : 'the VMs'} on the "Deleted VMs" page.`,
    warnings: (await previewImpact({ deletedVMs: machines.map(nameOf) })).warnings,
    field: { label: `Type "${what}" to confirm.`, mustBe: what },
    choice: { label: 'Delete permanently and free the disk space now' },
    submit: ({ isChecked }, callbacks) => submitEach(machines, callbacks, (machine, callbacks) => removeOne(machine, isChecked, callbacks)),
  })
}

/** @param {VMStatus} machine @param {boolean} isForGood @param {import('../state/orders.js').Hearing} callbacks */
async function removeOne(machine, isForGood, callbacks) {
  const name = nameOf(machine)
  const accepted = () => {
    callbacks.accepted?.()
    if (location.hash.startsWith(pageOf('machines', name))) go(pageOf('machines'))
  }
  return isForGood ? order(`Permanently deleting ${name}`, 'POST', route('machines', name, 'purge'), undefined, { ...callbacks, accepted })
    : order(`Deleting ${name}`, 'DELETE', route('machines', name), undefined, { ...callbacks, accepted })
}
