import { isEmpty } from './disks.js'

/** The sizes of a LUN that is proposed as the witness. A larger LUN is probably meant for VMs. */
const witnessBytes = { least: 64 * 2 ** 20, most: 2 ** 30 }

/**
 * Whether the cluster has only one node, so that a VM has nowhere to go.
 * @param {Pick<Cluster, 'status'>} cluster
 */
export const hasOneNode = ({ status }) => status?.nodes.length === 1

/**
 * Whether votes, witness and quorum can be hidden. One node can still have a witness after an eviction, or fail to reach quorum.
 * @param {Pick<Cluster, 'status'>} cluster
 */
export const hidesQuorum = ({ status }) => hasOneNode({ status }) && !status?.witness && Boolean(status?.isOpen)

/**
 * The smallest empty LUN that has the size of a witness, as a value of `WitnessOptions`.
 * @param {SharedDiskStatus[]} disks
 */
export function proposedWitness(disks) {
  const [disk] = disks.filter(disk => isEmpty(disk) && !disk.backend && disk.byteCount >= witnessBytes.least && disk.byteCount <= witnessBytes.most)
    .sort((a, b) => a.byteCount - b.byteCount || a.lun - b.lun)
  return disk && `disk:${disk.id}`
}

/**
 * The name of the node in a join token, for display; undefined if the token is incomplete. The server verifies the token.
 * `NodeToken.swift` defines the format.
 * @param {string} token
 */
export function nodeOfToken(token) {
  const digits = /^apus1([a-z2-7]+)$/.exec(token.toLowerCase())?.[1] ?? ''
  const bits = [...digits].map(digit => 'abcdefghijklmnopqrstuvwxyz234567'.indexOf(digit).toString(2).padStart(5, '0')).join('')
  const bytes = (bits.match(/.{8}/g) ?? []).map(byte => parseInt(byte, 2))
  // The expiry, port and address length take 9 bytes. The address, secret and fingerprint precede the name, and a checksum follows it.
  const name = String.fromCharCode(...bytes.slice(9 + (bytes[8] ?? 0) + 16 + 32, -4))
  return /^[a-z0-9][a-z0-9-]*$/.test(name) ? name : undefined
}
