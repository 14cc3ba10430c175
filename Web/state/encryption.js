/** @param {Uint8Array} bytes */
const hexadecimal = bytes => [...bytes].map(byte => byte.toString(16).padStart(2, '0')).join('')

/** Generates a cluster key: 64 lowercase hexadecimal digits. */
export const newKey = () => hexadecimal(crypto.getRandomValues(new Uint8Array(32)))

/**
 * The ID that the cluster gives to a key.
 * @param {string} key
 */
export const keyIDOf = async key => hexadecimal(new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(key)))).slice(0, 16)
