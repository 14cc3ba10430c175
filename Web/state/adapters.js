/**
 * A network adapter of a new VM.
 * @typedef {{ name: string, bridge: string, isFiltered: boolean, addresses: string, model?: AdapterModel }} AdapterForm
 *   bridge: a result of `linkOf`; isFiltered: it has the MAC filter; addresses: the allowed source IP addresses, as typed
 */

/** @param {string} name @param {string} bridge @param {AdapterModel} [model] @returns {AdapterForm} */
export const newAdapter = (name, bridge, model) => ({ name, bridge, isFiltered: true, addresses: '', ...model && { model } })

/**
 * What an adapter is plugged into, as `apus vm set` takes it: `br0`, `network:office`.
 * @param {{ bridge: string, network?: string }} adapter
 */
export const linkOf = ({ bridge, network }) => network ? `network:${network}` : bridge

/**
 * The display name of a link: `office` for a cluster network, `br0 (bridge)` for a host bridge.
 * @param {string} link a result of `linkOf`
 */
export const linkLabel = link => link.startsWith('network:') ? link.slice('network:'.length) : `${link} (bridge)`

/** @param {VMInterface} adapter */
export const placeOf = adapter => linkLabel(linkOf(adapter)) + (adapter.vlans ? ` with VLANs ${adapter.vlans.join()}` : '')

/**
 * Connects an adapter to a network or a bridge. Only a network can carry tagged VLANs.
 * @param {VMInterface} adapter
 * @param {string} link a result of `linkOf`
 * @returns {VMInterface}
 */
export function withLink(adapter, link) {
  const network = /^network:(.*)/.exec(link)?.[1]
  return network ? { ...adapter, bridge: '', network } : { ...adapter, bridge: link, network: undefined, vlans: undefined }
}

/**
 * The new adapter that a form describes. It has the MAC filter unless the request disables it.
 * @param {AdapterForm} form
 */
export function adapterOf({ name, bridge, isFiltered, addresses, model }) {
  const typed = addresses.split(/[\s,]+/).filter(Boolean)
  return withLink({ mac: newMAC(), name, bridge, hasMACFilter: isFiltered, addresses: typed.length ? typed : undefined, model }, bridge)
}

/** 52:54 and 32 bits of chance, as nodes make them. */
export const newMAC = () =>
  ['52', '54', ...Array.from(crypto.getRandomValues(new Uint8Array(4)), byte => byte.toString(16).padStart(2, '0'))].join(':')
