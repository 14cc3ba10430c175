import { ask, submitEach } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { volumesOf } from '../state/disks.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { some } from '../words/numbers.js'
import { parseQuantity } from '../words/quantities.js'

/** @param {Cluster} cluster @param {Session | null | undefined} session @returns {Action} */
export const importVMs = (cluster, session) => ({
  label: 'Import VMs…', to: pageOf('import'),
  reason: refusal(session, 'administrator') ?? (volumesOf(cluster).length ? undefined : 'Create a volume first.'),
})

/**
 * The actions for the selected imports. An action is available only if it applies to all of them.
 * @param {ImportStatus[]} imports
 * @param {Cluster} cluster
 * @param {Session | null | undefined} session
 * @param {() => void} reload called after a change
 * @returns {Action[]}
 */
export function importActions(imports, cluster, session, reload) {
  /**
   * Omits an action that applies to no selected import.
   * @param {Action} action
   * @param {(status: ImportStatus) => boolean} applies
   * @param {(names: string[]) => Promise<unknown>} perform
   * @returns {Action[]}
   */
  const offer = (action, applies, perform) => {
    const others = imports.filter(status => !applies(status)).map(({ name }) => name)
    if (others.length === imports.length) return []
    const reason = refusal(session, 'administrator') ?? (others.length ? `Not available for ${some(others)}.` : action.reason)
    return [{ ...action, reason, run: () => perform(imports.map(({ name }) => name)).then(reload) }]
  }
  const running = imports.map(({ name }) => name).filter(name => (cluster.machines.get(name)?.state ?? 'stopped') !== 'stopped')
  return [
    ...offer({ label: 'Cut over…' }, ({ phase }) => phase === 'ready', cutOver),
    ...offer({ label: 'Cancel import…', isDangerous: true }, ({ phase }) => ['copying', 'ready', 'cutting-over'].includes(phase), cancel),
    ...offer({ label: 'Force cancellation…', isDangerous: true }, ({ phase }) => phase === 'canceling', forceCancel),
    ...offer({ label: 'Roll back…', isDangerous: true, reason: running.length ? `Shut down ${some(running)} first.` : undefined },
      canRollBack, rollBack),
    ...offer({ label: 'Remove from list…' }, ({ endedAt }) => Boolean(endedAt), names => remove(names, imports.some(canRollBack))),
  ]
}

/** @param {ImportStatus} status */
const canRollBack = ({ phase, isWarm }) => isWarm && phase === 'completed'

/** @param {string[]} names */
const cutOver = names => ask({
  title: `Cut over ${some(names)}?`, yes: 'Cut over', field: { label: 'Shutdown timeout', first: '5min' },
  choice: { label: 'Power off the source VM after the timeout' },
  text: 'Apus shuts down the source VM, copies the remaining changes and starts the VM in this cluster. The source disks are kept.',
  submit: async ({ text, isChecked }, callbacks) => {
    const timeoutSeconds = parseQuantity(text, 'seconds')
    if (!Number.isInteger(timeoutSeconds)) return callbacks.refused?.('Invalid timeout. Enter a duration such as 90s or 5min.')
    return submitEach(names, callbacks, (name, callbacks) =>
      order(`Cutting over ${name}`, 'POST', route('imports', name, 'cutover'), { force: isChecked, timeoutSeconds }, callbacks))
  },
})

/** @param {string[]} names @param {boolean} force @returns {Question['submit']} */
const submitCancellation = (names, force) => (_, callbacks) => submitEach(names, callbacks, (name, callbacks) =>
  order(`Canceling the import of ${name}`, 'POST', route('imports', name, 'cancel'), { force }, callbacks))

/** @param {string[]} names */
const cancel = names => ask({
  title: `Cancel the import of ${some(names)}?`, yes: 'Discard copy', isDangerous: true, submit: submitCancellation(names, false),
  text: 'Apus deletes the incomplete VM and the data copied so far. The source disks are not changed.',
})

/** @param {string[]} names */
const forceCancel = names => ask({
  title: `Force the cancellation of ${some(names)}?`, yes: 'Force cancellation', isDangerous: true, submit: submitCancellation(names, true),
  text: 'The import ends even if Apus cannot clean up the source host. You may then have to unlock the source VM manually.',
})

/** @param {string[]} names */
const rollBack = names => ask({
  title: `Roll back the import of ${some(names)}?`, yes: 'Roll back', isDangerous: true,
  text: 'Apus deletes the imported VM and unlocks the source VM. The source VM does not have the data written since the cutover.',
  submit: (_, callbacks) => submitEach(names, callbacks, (name, callbacks) =>
    order(`Rolling back the import of ${name}`, 'POST', route('imports', name, 'rollback'), undefined, callbacks)),
})

/** @param {string[]} names @param {boolean} endsRollback */
const remove = (names, endsRollback) => ask({
  title: `Remove the import of ${some(names)} from the list?`, yes: 'Remove', text: 'Imported VMs are kept.',
  warnings: endsRollback ? ['You can no longer roll back a removed import, and its source VM stays locked.'] : [],
  submit: (_, callbacks) => submitEach(names, callbacks, (name, callbacks) =>
    order(`Removing the import of ${name}`, 'DELETE', route('imports', name), undefined, callbacks)),
})
