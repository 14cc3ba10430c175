import { ask } from '../parts/question.js'
import { go, pageOf } from '../state/address.js'
import { route } from '../state/calls.js'
import { unreadableName } from '../state/disks.js'
import { order } from '../state/orders.js'
import { refusal } from '../state/session.js'
import { toggleVolumePolicy } from './encryption.js'

/** @param {Cluster} cluster @param {Session | null | undefined} session @returns {Action[]} */
export const backendActions = (cluster, session) => [
  { label: 'Add Ceph volume…', to: pageOf('add-ceph-volume'), reason: refusal(session, 'administrator') },
  { label: 'Add NFS volume…', to: pageOf('add-nfs-volume'), reason: refusal(session, 'administrator') },
  {
    label: 'Add local volume…', to: pageOf('add-local-volume'),
    reason: refusal(session, 'administrator') ?? (cluster.nodes.size > 1 ? 'A local volume needs a cluster of one node.' : undefined),
  },
]

/**
 * The actions of a volume.
 * @param {string} label
 * @param {SharedDiskStatus} disk
 * @param {Session | null | undefined} session
 * @returns {Action[][]}
 */
export function volumeActions(label, disk, session) {
  const reason = refusal(session, 'administrator')
  const isUsed = disk.volumeState !== 'unused'
  const isReadable = isUsed && !unreadableName(disk)
  /** @param {unknown} applies @param {Action} action */
  const offer = (applies, action) => applies ? [{ ...action, reason }] : []
  return [
    [
      ...offer(isReadable, { label: 'Grow…', to: pageOf('storage', label, 'grow') }),
      ...offer(isReadable, { label: 'Drain…', to: pageOf('storage', label, 'drain') }),
      ...offer(disk.volumeState === 'draining', { label: 'Resume', run: () => resumeVolume(label, disk) }),
      ...offer(isUsed && disk.backend?.kind === 'ceph', { label: 'Edit Ceph settings…', to: pageOf('storage', label, 'ceph') }),
      ...offer(isReadable, {
        label: disk.requiresEncryption ? 'Allow unencrypted VMs…' : 'Require encryption…', run: () => toggleVolumePolicy(label, disk),
      }),
      ...offer(!isUsed, { label: 'Take over…', run: () => takeOverVolume(label, disk) }),
    ],
    offer(isUsed || disk.backend, { label: 'Remove volume…', run: () => removeVolume(label, disk), isDangerous: true }),
  ]
}

/** @param {string} label @param {SharedDiskStatus} disk */
const resumeVolume = (label, disk) => order(`Resuming volume ${label}`, 'POST', route('disks', 'resume'), { volume: disk.id })

/** @param {string} label @param {SharedDiskStatus} disk */
async function removeVolume(label, disk) {
  const yes = await ask({
    title: `Remove the volume ${label}?`, yes: 'Remove', isDangerous: true,
    text: `Drain the volume first. The nodes close ${disk.backend?.location ?? `LUN ${disk.lun}`}, but do not erase or delete it.`,
  })
  if (yes === undefined) return
  const accepted = () => { if (location.hash.startsWith(`${pageOf('storage')}/`)) go(pageOf('storage')) }
  await order(`Removing volume ${label}`, 'POST', route('disks', 'remove'), { volume: disk.id }, { accepted })
}

/** @param {string} label @param {SharedDiskStatus} disk */
async function takeOverVolume(label, { id, owner }) {
  if (!owner) return
  const yes = await ask({
    title: `Take over the volume ${label} from the cluster ${owner.name}?`, yes: 'Take over', isDangerous: true,
    text: 'That cluster can no longer use the volume afterward. The takeover fails if it still writes to the volume. '
      + 'No data is erased. To get the VMs on the volume too, restore the configuration of that cluster instead.',
  })
  if (yes !== undefined) await order(`Taking over volume ${label}`, 'POST', route('disks', 'take-over'), { volume: id, from: owner.id ?? owner.name })
}
