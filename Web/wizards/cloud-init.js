import { h } from '../parts/element.js'
import { TextField } from '../parts/fields.js'
import { windowsAccountHint } from '../state/cloud-init.js'

/** @typedef {import('../state/cloud-init.js').CloudInitForm} CloudInitForm */

/**
 * The login and network settings that cloud-init applies at the first start.
 * @param {{ form: CloudInitForm, set: (form: CloudInitForm) => void, template?: VMDefinition }} props
 */
export function CloudInitFields({ form, set, template }) {
  /** @param {keyof CloudInitForm} key @param {string} label @param {string} [placeholder] @param {string} [hint] @param {number} [rows] */
  const field = (key, label, placeholder, hint, rows) => h(TextField, {
    label, hint, tag: rows ? 'textarea' : 'input', value: form[key], set: text => set({ ...form, [key]: text }),
    attributes: { placeholder, rows, spellCheck: false },
  })
  const inherited = template?.cloudInit
  const ignored = template?.guest === 'windows' ? windowsAccountHint : undefined
  return h('div.fields',
    field('user', 'Guest account', inherited?.user ?? 'Default account of the image', ignored),
    field('keys', 'SSH public keys', '', `One key on each line.${inherited?.sshKeys.length ? ' The keys of the template are added.' : ''}`, 3),
    field('passwordHash', 'Password hash', '', ignored ?? 'For logins at the console. Enter an account, and create the hash with "openssl passwd -6".'),
    field('address', 'IP address', 'DHCP', `For example 192.0.2.11/24.${template ? ' Further VMs get the next addresses.' : ''}`),
    field('gateway', 'Gateway'),
    field('dns', 'DNS servers'),
    field('search', 'Search domains'),
    field('userData', 'User data', inherited?.userData && 'From the template', 'Starts with #cloud-config, or is a script.', 3))
}
