import { listed } from './numbers.js'

/** @type {Record<Role, { title: string, may: string }>} */
export const roles = {
  reader: { title: 'Reader', may: 'Can view everything' },
  operator: { title: 'Operator', may: 'Can also create, edit, start, stop, migrate and delete VMs, and run validations' },
  administrator: { title: 'Administrator', may: 'Can also manage the cluster, nodes, images and users' },
}

/**
 * For which machines a role holds; undefined for all that there is.
 * @param {{ tags?: string[] }} user or group
 */
export const reachOf = ({ tags }) => tags && `Limited to VMs with the tag ${listed(tags, 'or')}`
