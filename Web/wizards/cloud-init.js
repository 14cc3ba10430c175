import { h, together } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { call, reasonOf, route } from '../state/calls.js'
import { windowsAccountHint } from '../state/cloud-init.js'

/** @typedef {import('../state/cloud-init.js').CloudInitForm} CloudInitForm */

/**
 * Replaces the password of a form with its hash, which the node computes.
 * @template {{ password: string, passwordHash: string }} Form
 * @param {Form} form
 * @param {VMDefinition} vm the VM or its template
 * @param {(problem: string) => void} onError
 * @returns {Promise<Form | undefined>} undefined after an error
 */
export async function withPasswordHash(form, vm, onError) {
  if (!form.password || vm.guest === 'windows') return form
  try {
    /** @type {GuestPasswordHash} */
    const { passwordHash } = await call('POST', route('vm-settings', 'password-hash'), { password: form.password })
    return { ...form, password: '', passwordHash }
  } catch (error) {
    onError(reasonOf(error))
  }
}

/** @param {{ value: string, set: (password: string) => void, hasPassword?: boolean, note?: string }} props */
export const PasswordField = ({ value, set, hasPassword, note = '' }) => h(TextField, {
  label: 'Guest password', value, set, hint: `For logins at the display and the serial console. Apus stores only a hash.${note}`,
  attributes: { type: 'password', autoComplete: 'new-password', placeholder: hasPassword ? 'Unchanged' : undefined },
})

/**
 * The login and network settings that cloud-init applies at the first start.
 * @param {{ form: CloudInitForm, set: (form: CloudInitForm) => void, isWindows: boolean, template?: VMDefinition }} props
 */
export function CloudInitFields({ form, set, isWindows, template }) {
  /** @param {keyof CloudInitForm} key @param {string} label @param {string} [placeholder] @param {string} [hint] @param {number} [rows] */
  const field = (key, label, placeholder, hint, rows) => h(TextField, {
    label, hint, tag: rows ? 'textarea' : 'input', value: form[key], set: text => set({ ...form, [key]: text }),
    attributes: { placeholder, rows, spellCheck: false },
  })
  const inherited = template?.cloudInit
  return together(isWindows && h('p', windowsAccountHint), h('div.fields',
    !isWindows && field('user', 'Guest account', inherited?.user ?? 'Default account of the image'),
    !isWindows && h(PasswordField, {
      value: form.password, set: password => set({ ...form, password }), hasPassword: Boolean(form.passwordHash || inherited?.passwordHash),
    }),
    field('keys', 'SSH public keys', '', `One key on each line.${inherited?.sshKeys.length ? ' The keys of the template are added.' : ''}`, 3),
    field('address', 'IP address', 'DHCP', `For example 192.0.2.11/24.${template ? ' Further VMs get the next addresses.' : ''}`),
    field('gateway', 'Gateway'),
    field('dns', 'DNS servers'),
    field('search', 'Search domains'),
    field('userData', 'User data', inherited?.userData && 'From the template', 'Starts with #cloud-config, or is a script.', 3)))
}
