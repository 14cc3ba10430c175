import { typedTags } from './tags.js'

/**
 * @typedef {{ name: string, role: Role, tags: string }} GroupRow
 * @typedef {object} DirectoryForm
 * @property {DirectorySettings['schema']} schema
 * @property {string} servers separated by spaces or commas
 * @property {string} baseDN
 * @property {string} bindDN
 * @property {string} bindPassword empty to keep the stored password
 * @property {string} caCertificates
 * @property {string} userAttribute
 * @property {string} userFilter
 * @property {GroupRow[]} groups
 * @property {boolean} requiresSecondFactor
 * @property {string} checkIntervalSeconds empty for the default
 * @property {string} gracePeriodSeconds empty for the default
 */

/** @type {Record<DirectorySettings['schema'], string>} */
export const schemaTitles = { 'active-directory': 'Active Directory', ldap: 'LDAP' }

/** @type {GroupRow} */
export const newGroupRow = { name: '', role: 'reader', tags: '' }

/** @param {Partial<DirectorySettings>} [settings] @returns {DirectoryForm} */
export function directoryFormOf(settings = {}) {
  const { schema = 'active-directory', baseDN = '', bindDN = '', caCertificates = '', userAttribute = '', userFilter = '' } = settings
  return {
    schema, baseDN, bindDN, caCertificates, userAttribute, userFilter, bindPassword: '', servers: settings.servers?.join(', ') ?? '',
    groups: settings.groups?.map(({ name, role, tags }) => ({ name, role, tags: tags?.join(', ') ?? '' })) ?? [{ ...newGroupRow }],
    requiresSecondFactor: settings.requiresSecondFactor ?? false,
    checkIntervalSeconds: String(settings.checkIntervalSeconds ?? ''), gracePeriodSeconds: String(settings.gracePeriodSeconds ?? ''),
  }
}

/**
 * The settings for a form. Empty and hidden fields are omitted.
 * @param {DirectoryForm} form
 * @returns {DirectorySettings}
 */
export const directorySettingsOf = form => ({
  schema: form.schema, servers: form.servers.split(/[\s,]+/).filter(Boolean), baseDN: form.baseDN.trim(), bindDN: form.bindDN.trim(),
  bindPassword: form.bindPassword || undefined, caCertificates: form.caCertificates.trim() ? form.caCertificates : undefined,
  userAttribute: form.schema === 'ldap' && form.userAttribute.trim() || undefined, userFilter: form.userFilter.trim() || undefined,
  groups: form.groups.filter(({ name }) => name.trim()).map(({ name, role, tags }) =>
    ({ name: name.trim(), role, tags: role !== 'administrator' && tags.trim() ? typedTags(tags) : undefined })),
  requiresSecondFactor: form.requiresSecondFactor || undefined,
  checkIntervalSeconds: form.checkIntervalSeconds ? Number(form.checkIntervalSeconds) : undefined,
  gracePeriodSeconds: form.gracePeriodSeconds ? Number(form.gracePeriodSeconds) : undefined,
})
