// The system and storage sections of a VM's summary.
import { h, together } from '../parts/element.js'
import { ConditionText } from '../parts/sign.js'
import { pageOf } from '../state/address.js'
import { volumesOfVM } from '../state/disks.js'
import { securityOf } from '../state/secure-boot.js'
import { isOvercommitted } from '../state/space.js'
import { useCluster, useStore } from '../state/store.js'
import { volumeCondition } from '../words/conditions.js'
import { firmwareOf } from '../words/machine-fields.js'
import { bytes } from '../words/numbers.js'
import { bytesOrUnknown } from '../words/space.js'
import { moment } from '../words/times.js'

/** @param {string} label @param {ReactNode} value */
const fact = (label, value) => value && together(h('dt', label), h('dd', value))

/** @param {{ machine: VMStatus }} props */
export function System({ machine: { machine: { definition, encryption, erasure }, hasEnlargedQueues, isSecureBootInactive, qemu, startedAt } }) {
  const { secureBoot, tpm } = securityOf(definition)
  return h('section',
    h('h2.subhead', 'System', h('a', { href: pageOf('machines', definition.name, 'hardware') }, 'All hardware')),
    h('dl.facts',
      fact('Guest type', definition.guest === 'windows' ? 'Windows' : 'Linux or other'),
      fact('Firmware', firmwareOf({ ...definition, secureBoot: false, tpm: false })),
      fact('Secure Boot', isSecureBootInactive ? 'Off in the firmware' : secureBoot ? 'Enabled' : 'Disabled'),
      fact('TPM', tpm ? 'TPM 2.0' : 'None'),
      fact('Encryption', encryption && `LUKS, key ${encryption.key}${erasure ? '. The previous data is being erased.' : ''}`),
      fact('Started', startedAt && moment(startedAt)),
      fact('QEMU', qemu && `${qemu.version}${qemu.hasSharedMemory ? ', with shared memory' : ''}${qemu.isOutdated ? '. Outdated: use Replace QEMU.' : ''}`),
      fact('Virtio queues', hasEnlargedQueues && 'Enlarged. QEMU 11.1 or later requires a stop and a start.')))
}

/**
 * The provisioned and allocated space of a VM, and the free space of its volumes.
 * @param {{ machine: VMStatus }} props
 */
export function Space({ machine: { machine, space } }) {
  const cluster = useCluster()
  const seesStorage = useStore(state => !state.session?.seesSomeMachines)
  return machine.definition.disks.length > 0 && h('section',
    h('h2.subhead', 'Storage'),
    h('dl.facts',
      fact('Provisioned', bytesOrUnknown(space?.provisionedByteCount)),
      fact('Allocated', bytesOrUnknown(space?.allocatedByteCount)),
      seesStorage && volumesOfVM(cluster, machine).flatMap(volume => {
        const { id, label, disk } = volume
        const is = volumeCondition(volume, cluster)
        return [
          h('dt', { key: id }, 'Free on ', h('a', { href: pageOf('storage', label) }, label)),
          h('dd', { key: `${id}:` }, bytes(disk.freeByteCount ?? 0), isOvercommitted(volume) && ', overcommitted',
            is.tone !== 'good' && h('p', h(ConditionText, { is }))),
        ]
      })))
}
