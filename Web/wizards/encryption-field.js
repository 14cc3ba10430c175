import { h } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { route, useAnswer } from '../state/calls.js'

/**
 * Selects whether a new VM is encrypted. It is shown only if the cluster has a key.
 * @param {{ isOn: boolean, set: (isOn: boolean) => void, volume: string }} props volume: the selected label, or an empty text
 */
export function EncryptionField({ isOn, set, volume }) {
  const { answer: status } = /** @type {Answer<EncryptionStatus>} */ (useAnswer(route('encryption')))
  if (status?.requiredVolumes.includes(volume)) return h('p.quiet', `The VM is encrypted, because volume ${volume} requires it.`)
  return isOn || status?.keys.length ? h(CheckField, { label: 'Encrypt the VM', isOn, set }) : null
}
