import { ask } from '../parts/question.js'
import { wantedOf } from '../state/machine-change.js'
import { saveDefinition } from '../state/save-definition.js'
import { driverDisk, emulatedDevices, lacksVirtioDisk, withVirtio } from '../state/virtio.js'
import { shownName } from '../words/names.js'

/**
 * The switch to virtio, if the VM has emulated devices.
 * @param {VMStatus} machine
 * @param {string | undefined} reason why the user cannot change the VM
 * @returns {Action[]}
 */
export const virtioActions = (machine, reason) =>
  emulatedDevices(wantedOf(machine)).length ? [{ label: 'Switch to virtio…', run: () => switchToVirtio(machine), reason }] : []

/** @param {VMStatus} machine */
function switchToVirtio(machine) {
  const basis = wantedOf(machine)
  const isUnprepared = basis.guest === 'windows' && lacksVirtioDisk(machine.machine.definition)
  ask({
    title: `Switch ${shownName(basis)} to virtio?`, yes: 'Apply',
    text: `These devices become virtio devices at the next start: ${emulatedDevices(basis).join(', ')}. `
      + 'The guest needs virtio drivers. To undo the switch, select these buses and models again on the Hardware tab.',
    warnings: isUnprepared
      ? ['Windows boots from a virtio disk only if it has used one before. Install virtio-win, and switch when Device Manager shows a virtio disk.']
      : [],
    choice: lacksVirtioDisk(basis) ? { label: 'Do not switch yet: add a small virtio disk to prepare Windows', first: isUnprepared } : undefined,
    submit: ({ isChecked }, callbacks) => {
      const definition = isChecked ? { ...basis, disks: [...basis.disks, driverDisk] } : withVirtio(basis)
      return saveDefinition(basis, definition, callbacks)
    },
  })
}
