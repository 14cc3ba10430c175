import { linkOf } from './adapters.js'
import { addressAfter, emptyCloudInit, items, keysOf, loginOf } from './cloud-init.js'
import { typedTags } from './tags.js'

export const maximumVMs = 500

/** @typedef {{ name: string, address: string, key: string }} DeploymentRow */
/** @typedef {ReturnType<typeof deploymentForm>} DeploymentForm sizes in GiB; edits: changes to the generated rows, by position */

/** @param {VMDefinition} template */
export const deploymentForm = ({ memoryMiB, vcpus, disks: [disk], interfaces: [adapter], tags = [] }) => ({
  name: '', count: 1, memory: memoryMiB / 1024, vcpus, diskSize: disk ? disk.byteCount / 2 ** 30 : 0, network: adapter ? linkOf(adapter) : '',
  volume: '', tags: tags.join(', '), starts: true, cloudInit: emptyCloudInit, edits: /** @type {Record<number, Partial<DeploymentRow>>} */ ({}),
})

/**
 * The VMs of a form, with numbered names and consecutive addresses.
 * @param {DeploymentForm} form
 * @returns {DeploymentRow[]}
 */
export function rowsOf({ name, count, cloudInit, edits }) {
  const [, stem, digits] = /^(.*?)(\d{0,9})$/s.exec(name) ?? []
  return Array.from({ length: Math.min(count, maximumVMs) }, (_, index) => ({
    name: count === 1 ? name : stem + String(Number(digits || 1) + index).padStart(digits.length, '0'),
    address: items(cloudInit.address).map(address => addressAfter(address, index)).join(', '), key: '', ...edits[index],
  }))
}

/** @param {DeploymentForm} form @returns {DeployRequest} */
export const requestOf = form => ({
  vms: rowsOf(form).map(({ name, address, key }) => ({ name, addresses: items(address), sshKeys: keysOf(key) })),
  ...loginOf(form.cloudInit), gateways: items(form.cloudInit.gateway), nameservers: items(form.cloudInit.dns), searchDomains: items(form.cloudInit.search),
  memoryMiB: Math.round(form.memory * 1024), vcpus: form.vcpus, diskByteCount: Math.round(form.diskSize * 1024) * 2 ** 20 || undefined,
  network: form.network || undefined, volume: form.volume || undefined, tags: typedTags(form.tags), start: form.starts,
})
