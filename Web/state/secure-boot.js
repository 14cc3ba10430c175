/** @typedef {{ secureBoot: boolean, tpm: boolean }} Security */

/**
 * Whether a VM has Secure Boot and a TPM. Both need UEFI, and are the default for Windows.
 * @param {Pick<VMDefinition, 'firmware' | 'guest' | 'secureBoot' | 'tpm'>} definition
 * @returns {Security}
 */
export function securityOf({ firmware, guest, secureBoot = guest === 'windows', tpm = guest === 'windows' }) {
  const isUEFI = 'uefi' in firmware
  return { secureBoot: isUEFI && secureBoot, tpm: isUEFI && tpm }
}

/**
 * The fields of a definition that change when it gets these settings.
 * @param {Security} wanted
 * @param {Pick<VMDefinition, 'firmware' | 'guest' | 'secureBoot' | 'tpm'>} basis
 * @returns {Partial<VMDefinition>}
 */
export function securityChange({ secureBoot, tpm }, basis) {
  if (!('uefi' in basis.firmware)) return {}
  const current = securityOf(basis)
  return {
    ...secureBoot !== current.secureBoot && { secureBoot, ...!secureBoot && { secureBootKeys: undefined } },
    ...tpm !== current.tpm && { tpm },
  }
}
