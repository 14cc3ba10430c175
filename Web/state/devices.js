import { byName, bytes, listed } from '../words/numbers.js'

/**
 * The interfaces that can be the uplink of a network, as options. Members of a bond and the bridges of Apus cannot.
 * @param {NodeDevices[]} nodes
 * @returns {[string, string][]}
 */
export function uplinkOptions(nodes) {
  const usable = nodes.flatMap(({ interfaces = [] }) => interfaces.filter(({ isManaged, master }) =>
    !isManaged && !interfaces.some(other => other.name === master && other.kind === 'bond')))
  return [...new Set(usable.map(({ name }) => name))].sort(byName).map(name => {
    const same = usable.filter(other => other.name === name)
    const lacking = nodesWithout(name, nodes)
    const notes = [
      interfaceKinds[same[0].kind], same.some(({ addresses }) => addresses.length) && 'has host addresses',
      same.some(({ hasLink }) => !hasLink) && 'no link', lacking.length > 0 && `missing on ${listed(lacking)}`,
    ]
    return [name, `${name} (${notes.filter(Boolean).join(', ')})`]
  })
}

export const interfaceKinds = { adapter: 'Adapter', bond: 'Bond', bridge: 'Bridge', vlan: 'VLAN' }

/** @param {string} name @param {NodeDevices[]} nodes */
const nodesWithout = (name, nodes) =>
  nodes.filter(({ interfaces }) => interfaces?.every(other => other.name !== name)).map(({ node }) => node)

/**
 * Names the nodes that lack an uplink, and those that could not be checked.
 * @param {string} uplink empty for none
 * @param {NodeDevices[]} nodes
 */
export function uplinkWarnings(uplink, nodes) {
  if (!uplink) return []
  const lacking = nodesWithout(uplink, nodes)
  const unknown = nodes.filter(({ interfaces }) => !interfaces).map(({ node }) => node)
  return [
    ...lacking.length === 0 ? [] : lacking.length === nodes.length ? [`No node has an interface ${uplink}. VMs on this network cannot start.`]
      : [`The interface ${uplink} is missing on ${listed(lacking)}. VMs on this network cannot run there.`],
    ...unknown.length ? [`The interfaces of ${listed(unknown)} are unknown, so ${uplink} was not checked there.`] : [],
  ]
}

/**
 * The disks that can become a local volume, as options.
 * @param {NodeDisk[]} disks
 * @returns {[string, string][]}
 */
export const unusedDiskOptions = disks => disks.filter(disk => !disk.usage)
  .map(({ path, byteCount, model, serial }) => [path, `${path} (${[bytes(byteCount), model, serial].filter(Boolean).join(', ')})`])
