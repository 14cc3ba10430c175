// The dialogs that assign a PCI or USB device mapping.
import { h, together } from '../parts/element.js'
import { WarningList } from '../parts/lists.js'
import { Picker } from '../parts/picker.js'
import { pageOf } from '../state/address.js'
import { withDevice } from '../state/machine-change.js'
import { useStartOutlook } from '../state/start-warning.js'
import { PassthroughNotes, useDeviceMappings } from '../views/passthrough.js'
import { counted } from '../words/numbers.js'
import { appliesLater, appliesNow } from './controls.js'

/**
 * @param {'pci' | 'usb'} kind
 * @param {(running: VMDefinition) => string} timing
 * @returns {Editor}
 */
function editorOf(kind, timing) {
  const [list, bus] = [/** @type {const} */ (`${kind}Devices`), kind.toUpperCase()]
  return {
    title: ({ basis, index }) => basis[list]?.[index] ? `${bus} device ${index + 1}` : `Add ${bus} device`,
    Fields({ draft, index, set }) {
      const { answer, problem } = useDeviceMappings()
      const { warnings, notes } = useStartOutlook(draft, draft.id)
      const choices = answer?.filter(({ mapping }) => mapping.kind === kind).map(({ mapping, entries }) => ({
        value: mapping.name, note: [mapping.description, `${counted(entries.filter(({ vm, fault }) => !vm && !fault).length, 'device')} free`].filter(Boolean).join(', '),
      }))
      return together(
        h('div.fields', h(Picker, {
          label: 'Device mapping', choices, empty: `No ${bus} device mapping exists.`, value: draft[list]?.[index] ?? '',
          set: name => set(withDevice(draft, list, index, name)), hint: problem ?? 'The VM gets one free device of the mapping on its node.',
        })),
        choices?.length === 0 && h('p', h('a', { href: pageOf('create-device-mapping') }, 'Create a device mapping'), ' first.'),
        h(PassthroughNotes, { notes }),
        h(WarningList, { warnings }))
    },
    timing: ({ vm }) => timing(vm.machine.definition),
  }
}

export const pciDevice = editorOf('pci', () => appliesLater)

export const usbDevice = editorOf('usb', ({ usb, usbDevices, guest }) =>
  usb || usbDevices || guest === 'windows' ? appliesNow : 'Applies at the next start, because the VM has no USB controller.')
