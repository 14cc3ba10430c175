import { h, together } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'

/** @typedef {import('../state/secure-boot.js').Security} Security */

/**
 * The Secure Boot and TPM settings of a UEFI VM.
 * @param {{ form: Security, set: (part: Partial<Security>) => void, hint?: string }} props
 */
export const SecurityFields = ({ form, set, hint }) => together(
  h(CheckField, { label: 'Enable Secure Boot', hint, isOn: form.secureBoot, set: secureBoot => set({ secureBoot }) }),
  h(CheckField, { label: 'Add a TPM 2.0', hint, isOn: form.tpm, set: tpm => set({ tpm }) }))
