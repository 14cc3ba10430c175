import { byName } from '../words/numbers.js'
import { adapterOf, linkOf, newAdapter, newMAC } from './adapters.js'
import { bootDevices } from './boot-order.js'
import { cloudInitOf, emptyCloudInit, withoutAccount } from './cloud-init.js'
import { maximumsOf } from './hot-add.js'
import { securityChange } from './secure-boot.js'
import { notesOf } from './tags.js'

/** What is asked for when a machine is made; the rest of its definition follows. */
export const firstWish = {
  system: 'linux', name: '', memory: 2, vcpus: 2, cpuModel: 'best', machineType: '', firmware: 'bios', vnc: true, isWindows: false, restarts: true, volume: '',
  image: '', cdrom: '', description: '', tags: '', cloudInit: emptyCloudInit, isTemplate: false, boot: /** @type {string[]} */ ([]), maxMemory: '', maxVcpus: '',
  secureBoot: false, tpm: false, isEncrypted: false,
  disks: /** @type {{ name: string, size: number, isThin: boolean, bus?: DiskBus }[]} */ ([{ name: 'system', size: 20, isThin: true }]),
  interfaces: [newAdapter('lan', '')],
}
/**
 * @typedef {typeof firstWish} MachineWish memory and sizes in GiB; the first bridge and machine type where none is named; image: the name of
 *   one that the cluster keeps, or the path of a file, for the first disk; cdrom: the name of one for a drive
 */

/**
 * The networks and machine types that every node has, and the most free memory on one node.
 * @param {Cluster} cluster
 */
export function hardwareOf(cluster) {
  const nodes = [...cluster.nodes.values()].flatMap(node => node.facts ?? [])
  /** @param {(node: NodeFacts) => string[]} list */
  const common = list => (nodes[0] ? list(nodes[0]) : []).filter(item => nodes.every(node => list(node).includes(item))).sort(byName)
  const types = common(node => node.machineTypes).reverse()
  const isModern = (/** @type {string} */ type) => type.startsWith('pc-q35')
  const networks = common(node => Object.entries(node.networks ?? {}).flatMap(([network, { bridge }]) => bridge ? linkOf({ bridge, network }) : []))
  return {
    bridges: [...networks, ...common(node => node.bridges)], machineTypes: [...types.filter(isModern), ...types.filter(type => !isModern(type))],
    freeMiB: Math.max(0, ...nodes.map(node => node.memoryAvailableMiB)),
  }
}

/** @param {MachineWish} wish */
export const bootDevicesOf = wish => bootDevices({ ...wish, drives: wish.cdrom ? [wish.cdrom] : [] })

/** @param {MachineWish} wish @param {{ bridges: string[], machineTypes: string[] }} hardware @returns {VMDefinition} */
export const definitionOf = (wish, { bridges, machineTypes }) => ({
  id: newID(),
  name: wish.name, memoryMiB: Math.round(wish.memory * 1024), vcpus: wish.vcpus, ...maximumsOf(wish), cpuModel: wish.cpuModel,
  machineType: wish.machineType || machineTypes[0], vnc: wish.vnc, onCrash: wish.restarts ? 'restart' : 'stop',
  firmware: wish.firmware === 'uefi' ? { uefi: {} } : { bios: {} },
  disks: wish.disks.map(({ name, size, isThin, bus }) =>
    ({ name, byteCount: Math.round(size * 1024) * 2 ** 20, isThin: isThin || undefined, ...bus && { bus } })),
  interfaces: wish.interfaces.map(adapter => adapterOf({ ...adapter, bridge: adapter.bridge || bridges[0] })),
  cdroms: wish.cdrom ? [{ image: wish.cdrom }] : undefined,
  cloudInit: wish.image ? cloudInitOf(wish.isWindows ? withoutAccount(wish.cloudInit) : wish.cloudInit, wish.interfaces) : undefined, isTemplate: wish.isTemplate || undefined,
  boot: wish.boot.some(device => bootDevicesOf(wish).includes(device)) ? wish.boot.filter(device => bootDevicesOf(wish).includes(device)) : undefined,
  guest: wish.isWindows ? 'windows' : undefined, ...notesOf(wish), ...wish.isEncrypted && { isEncrypted: true },
  ...wish.firmware === 'uefi' && securityChange(wish, { firmware: { uefi: {} }, guest: wish.isWindows ? 'windows' : undefined }),
})

/**
 * The definition of a copy: another machine to its guest, with addresses of its own.
 * @param {VMDefinition} definition
 * @param {string} name
 * @returns {VMDefinition}
 */
export const copyOf = ({ isTemplate, displayName, ...definition }, name) => ({
  ...definition, name, id: newID(), interfaces: definition.interfaces.map(({ addresses, ...adapter }) => ({ ...adapter, hasMACFilter: !!adapter.hasMACFilter, mac: newMAC() })),
})

const newID = () => crypto.randomUUID().toUpperCase()
