import { isOperatorName } from '../words/names.js'

/** @typedef {Required<FileShare> & { password: string }} ShareForm */

/** @param {Partial<FileShare>} share @returns {ShareForm} */
export const shareFormOf = ({ name = '', kind = 'nfs', server = '', path = '', use = 'backups', user = '', domain = '' }) =>
  ({ name, kind, server, path, use, user, domain, password: '' })

/**
 * Splits a pasted location, such as `nas:/backups` or `\\nas\backups`, into the fields of the form. Other text is the server.
 * @param {string} text
 * @returns {Partial<ShareForm>}
 */
export function serverFields(text) {
  const smb = /^(?:smb:)?\/\/([^/]+)\/(.*)$/.exec(text.trim().replaceAll('\\', '/'))
  if (smb) return { kind: 'smb', server: smb[1], path: smb[2] }
  const nfs = /^\[?([^/[\]]+)\]?:(\/[^/].*)$/.exec(text.trim())
  return nfs ? { kind: 'nfs', server: nfs[1], path: nfs[2] } : { server: text }
}

/**
 * The request for a form. An empty password keeps the stored one.
 * @param {ShareForm} form
 * @param {boolean} replaces
 * @returns {ShareRequest}
 */
export function shareRequestOf(form, replaces) {
  const { kind, use, server, path } = { ...form, ...serverFields(form.server) }
  // Windows users type DOMAIN\user.
  const [user, domain = form.domain.trim()] = kind === 'smb' ? form.user.trim().split(/\\(.*)/, 2).reverse() : []
  const share = {
    name: form.name.trim().toLowerCase(), kind, use, server: server.trim(),
    path: kind === 'smb' ? path.trim().replaceAll('\\', '/').replace(/^\/+/, '') : path.trim(),
    ...user && { user, domain: domain || undefined },
  }
  return { share, replaces, ...user && form.password && { password: form.password } }
}

/** @param {ShareForm} form @returns {string | undefined} */
export const shareNameProblem = ({ name }) =>
  name.trim() && !isOperatorName(name.trim().toLowerCase()) ? 'Use lowercase letters, digits and hyphens.' : undefined
