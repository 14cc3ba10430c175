/** The cloud-init settings of a form, as they are typed. The node converts `password` to `passwordHash` when the form is saved. */
export const emptyCloudInit = { user: '', keys: '', password: '', passwordHash: '', address: '', gateway: '', dns: '', search: '', userData: '' }
/** @typedef {typeof emptyCloudInit} CloudInitForm */

/** @param {string} text a list with commas or spaces */
export const items = text => text.split(/[\s,]+/).filter(Boolean)

/** @param {string} text the content of an authorized_keys file */
export const keysOf = text => text.split('\n').map(line => line.trim()).filter(line => line && !line.startsWith('#'))

/**
 * Parses an IP address without a prefix length.
 * @param {string} text
 * @returns {{ value: bigint, bits: number } | undefined}
 */
function parseAddress(text) {
  if (!text.includes(':')) {
    const parts = text.split('.')
    const isValid = parts.length === 4 && parts.every(part => /^(0|[1-9]\d*)$/.test(part) && Number(part) < 256)
    return isValid ? { value: parts.reduce((sum, part) => sum * 256n + BigInt(part), 0n), bits: 32 } : undefined
  }
  const [head, tail, extra] = text.split('::').map(half => half ? half.split(':') : [])
  const groups = tail ? [...head, ...Array(Math.max(1, 8 - head.length - tail.length)).fill('0'), ...tail] : head
  const isValid = !extra && groups.length === 8 && groups.every(group => /^[\da-f]{1,4}$/i.test(group))
  return isValid ? { value: BigInt(`0x${groups.map(group => group.padStart(4, '0')).join('')}`), bits: 128 } : undefined
}

/**
 * Returns a later address of the same network, or undefined if the text is invalid or the network ends.
 * @param {string} text an address with its prefix length
 * @param {number} offset
 */
export function addressAfter(text, offset) {
  const [, host = '', length] = /^(.*)\/(\d+)$/.exec(text) ?? []
  const address = parseAddress(host)
  if (!address || Number(length) >= address.bits) return undefined
  const [next, hostBits] = [address.value + BigInt(offset), BigInt(address.bits - Number(length))]
  if (next >> hostBits !== address.value >> hostBits) return undefined
  if (address.bits === 32) return `${[24n, 16n, 8n, 0n].map(shift => next >> shift & 255n).join('.')}/${length}`
  // The URL parser abbreviates an IPv6 address.
  return `${new URL(`http://[${next.toString(16).padStart(32, '0').match(/.{4}/g)?.join(':')}]`).hostname.slice(1, -1)}/${length}`
}

/** @param {string} text addresses with their prefix lengths */
export function addressProblem(text) {
  const invalid = items(text).find(address => !addressAfter(address, 0))
  return invalid && `"${invalid}" is not an address with a prefix length, such as 192.0.2.11/24.`
}

/** @param {string} text */
export const keyProblem = text => /PRIVATE KEY|PuTTY-User-Key/.test(text) ? 'This is a private key. Use the public key from the .pub file.' : undefined

/**
 * @param {{ user: string, password: string }} form
 * @param {VMDefinition} [vm] the VM or its template, which can provide the account
 */
export const passwordProblem = ({ user, password }, vm) =>
  password && vm?.guest !== 'windows' && !user.trim() && !vm?.cloudInit?.user ? 'Enter the guest account that gets the password.' : undefined

/**
 * Finds invalid addresses, a password without an account, and a private key before it is sent. The node checks the rest.
 * @param {CloudInitForm} form
 * @param {VMDefinition} [vm] the VM or its template
 */
export function cloudInitProblem(form, vm) {
  const { address, gateway, dns, keys } = form
  const invalid = items(`${gateway} ${dns}`).find(text => !parseAddress(text))
  return keyProblem(keys) ?? passwordProblem(form, vm) ?? addressProblem(address) ?? (invalid && `"${invalid}" is not a valid IP address.`)
}

/**
 * The form without the fields that Windows ignores.
 * @param {CloudInitForm} form
 */
export const withoutAccount = form => ({ ...form, user: '', password: '', passwordHash: '' })

/** @param {CloudInitForm} form */
export const loginOf = ({ user, passwordHash, keys, userData }) => ({
  user: user.trim() || undefined, passwordHash: passwordHash.trim() || undefined, sshKeys: keysOf(keys), userData: userData.trim() ? userData : undefined,
})

/**
 * The cloud-init settings of a new VM, or undefined for an empty form. The addresses belong to the first adapter.
 * @param {CloudInitForm} form
 * @param {{ name: string }[]} adapters
 * @returns {VMDefinition['cloudInit']}
 */
export function cloudInitOf(form, adapters) {
  if (!Object.values(form).some(text => text.trim())) return undefined
  const [addresses, gateways, servers, search] = [form.address, form.gateway, form.dns, form.search].map(items)
  if (!adapters.length || ![addresses, gateways, servers, search].flat().length) return loginOf(form)
  const routes = gateways.map(via => ({ to: via.includes(':') ? '::/0' : '0.0.0.0/0', via }))
  const first = { ...addresses.length ? { addresses } : { dhcp4: true }, routes, nameservers: { addresses: servers, search } }
  const ethernets = Object.fromEntries(adapters.map(({ name }, index) =>
    [`eth${index}`, { match: { macaddress: name }, 'set-name': `eth${index}`, ...index ? { dhcp4: true } : first }]))
  return { ...loginOf(form), network: `${JSON.stringify({ version: 2, ethernets }, null, 2)}\n` }
}

/**
 * The form for the settings of an existing VM. The network configuration stays text, because it can have any structure.
 * @param {VMDefinition} definition
 */
export const seedForm = ({ cloudInit: seed }) => ({
  isEnabled: Boolean(seed), user: seed?.user ?? '', keys: seed?.sshKeys.join('\n') ?? '', password: '', passwordHash: seed?.passwordHash ?? '',
  network: seed?.network ?? '', userData: seed?.userData ?? '',
})

/**
 * The definition with the settings of the form.
 * @param {ReturnType<typeof seedForm>} form
 * @param {VMDefinition} basis
 */
export function withSeed(form, basis) {
  // Without its instance ID, an imported guest would be configured again.
  const identity = basis.cloudInit?.instanceID ? { instanceID: basis.cloudInit.instanceID } : {}
  const seed = { ...identity, ...loginOf({ ...emptyCloudInit, ...form }), network: form.network.trim() ? form.network : undefined }
  return { ...basis, cloudInit: form.isEnabled ? seed : undefined }
}

/** Replaces the account fields of a Windows guest. A definition never contains a password, and Windows cannot use a hash. */
export const windowsAccountHint = 'Cloud-init cannot set the account or the password of a Windows guest. Cloudbase-Init adds the SSH keys to '
  + 'the account in its own configuration. Set the password in the guest.'
