import { isOperatorName } from '../words/names.js'

/** @typedef {{ name: string, uplink: string, vlan: string, isIsolated: boolean, note: string }} NetworkForm */

/** @param {Partial<ClusterNetwork>} network empty for a new network @returns {NetworkForm} */
export const networkFormOf = ({ name = '', uplink = '', vlan, isIsolated = false, note = '' } = {}) =>
  ({ name, uplink, vlan: String(vlan ?? ''), isIsolated, note })

/** @param {NetworkForm} form a valid form @returns {ClusterNetwork} */
export const networkOf = ({ name, uplink, vlan, isIsolated, note }) => ({
  name: name.trim().toLowerCase(), uplink: uplink.trim() || undefined, vlan: Number(vlan) || undefined,
  isIsolated: isIsolated || undefined, note: note.trim() || undefined,
})

/**
 * Validates the form. An empty name has no message.
 * @param {NetworkForm} form
 * @param {string[]} otherNames the names of the other networks
 * @returns {Partial<Record<keyof NetworkForm, string>>}
 */
export function networkProblems(form, otherNames) {
  const { name, uplink } = networkOf(form)
  const vlan = form.vlan.trim()
  const isVLANValid = /^\d+$/.test(vlan) && Number(vlan) >= 2 && Number(vlan) <= 4094
  return {
    ...name && !isOperatorName(name) && { name: 'Use lowercase letters, digits and hyphens.' },
    ...otherNames.includes(name) && { name: 'A network with this name already exists.' },
    ...vlan && !uplink && { uplink: 'A VLAN needs an uplink.' },
    ...vlan && !isVLANValid && { vlan: 'Enter a VLAN ID from 2 to 4094, or leave it empty for untagged traffic.' },
  }
}
