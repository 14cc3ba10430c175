import { ask } from '../parts/question.js'
import { pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { some } from '../words/numbers.js'

/** @param {State['session']} session @returns {Action} */
export const createDeviceMapping = session =>
  ({ label: 'Create device mapping…', key: 'n', to: pageOf('create-device-mapping'), reason: refusal(session, 'administrator') })

/**
 * The actions of a device mapping.
 * @param {DeviceMappingStatus} status
 * @param {State['session']} session
 * @param {() => void} reload called after a change
 * @returns {Action[]}
 */
export function deviceMappingActions({ mapping: { name }, vms }, session, reload) {
  const reason = refusal(session, 'administrator')
  const remove = () => ask({
    title: `Remove the device mapping ${name}?`, yes: 'Remove', isDangerous: true, text: 'The nodes return its devices to their host drivers.',
    submit: (_, callbacks) =>
      order(`Removing device mapping ${name}`, 'DELETE', route('cluster', 'device-mappings', name), undefined, callbacks).then(reload),
  })
  return [
    { label: 'Edit device mapping…', key: 'e', to: pageOf('devices', name, 'edit'), reason },
    { label: 'Remove device mapping…', run: remove, isDangerous: true, reason: reason ?? (vms.length ? `It is used by ${some(vms)}.` : undefined) },
  ]
}
