import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, TextField } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { volumeOfDisk } from '../state/disks.js'
import { deviceNameProblem, diskSizeProblem, nextDisk, withDevice } from '../state/machine-change.js'
import { overcommitWarning, spaceProblem } from '../state/space.js'
import { current, useCluster } from '../state/store.js'
import { busLabels } from '../words/device-models.js'
import { spaceSummary } from '../words/space.js'
import { MoreFields, OptionalNumber, appliesLater, appliesNow, genericFields } from './controls.js'

/**
 * The problems of the disk, and the space that the change needs.
 * @param {Omit<EditorProps, 'set'>} props
 */
function check({ draft, basis, vm, index }) {
  const [disk, stored] = [draft.disks[index], /** @type {VMDisk | undefined} */ (basis.disks[index])]
  const volume = volumeOfDisk(current().cluster, vm.machine, disk.name)
  const growth = [{ byteCount: disk.byteCount - (stored?.byteCount ?? 0), isThin: disk.isThin }]
  return {
    disk, stored, volume, growth, nameProblem: stored ? undefined : deviceNameProblem(disk.name, [...basis.disks, ...vm.machine.detached ?? []]),
    sizeProblem: diskSizeProblem(disk, stored) ?? spaceProblem(volume, growth),
  }
}

/** @param {EditorProps} props */
function DiskFields(props) {
  const { draft, index, table, set } = props
  useCluster()
  const { disk, stored, volume, growth, nameProblem, sizeProblem } = check(props)
  const change = (/** @type {Partial<VMDisk>} */ part) => set(withDevice(draft, 'disks', index, { ...disk, ...part }))
  return together(
    h('div.fields',
      h(TextField, {
        label: 'Size', value: disk.byteCount / 2 ** 30, unit: 'GiB', set: size => change({ byteCount: Math.round(Number(size) * 1024) * 2 ** 20 }),
        hint: sizeProblem ?? [stored && 'After you grow the disk, extend its partition in the guest.', volume && spaceSummary(volume)].filter(Boolean).join(' '),
        attributes: { 'aria-invalid': sizeProblem !== undefined },
      }),
      !stored && together(
        h(CheckField, {
          label: 'Thin', hint: 'A thin disk uses space only as the guest writes data. Snapshots need thin disks.',
          isOn: Boolean(disk.isThin), set: isOn => change({ isThin: isOn || undefined }),
        }),
        h(TextField, {
          label: 'Name', hint: nameProblem ?? 'The guest sees the name as the serial number.', value: disk.name, set: name => change({ name: name.trim() }),
          attributes: { 'aria-invalid': nameProblem !== undefined },
        })),
      h(ChoiceField, {
        label: 'Bus', hint: 'VirtIO is fastest. Select SATA if the guest has no VirtIO drivers.', value: disk.bus ?? 'virtio',
        options: Object.entries(busLabels), set: bus => change({ bus: bus === 'virtio' ? undefined : /** @type {DiskBus} */ (bus) }),
      }),
      genericFields(table, 'disk', disk, change)),
    h(MoreFields, { title: 'Limits', isUsed: disk.iopsLimit ?? disk.bytesPerSecondLimit },
      h(OptionalNumber, {
        label: 'IOPS limit', hint: 'Reads plus writes per second.', placeholder: 'Unlimited', min: 10, value: disk.iopsLimit, set: iopsLimit => change({ iopsLimit }),
      }),
      h(OptionalNumber, {
        label: 'Bandwidth limit (MiB/s)', hint: 'Data read plus data written.', placeholder: 'Unlimited', unit: 'MiB/s', factor: 2 ** 20,
        value: disk.bytesPerSecondLimit, set: bytesPerSecondLimit => change({ bytesPerSecondLimit }),
      })),
    h(WarningList, { warnings: sizeProblem ? [] : overcommitWarning(volume, growth) }))
}

/**
 * When another device becomes visible to a running guest.
 * @param {VMDefinition} running
 * @param {number} rootPorts the number of hot-plug ports for such devices in the layout with root ports
 */
export const hotPlugTiming = ({ machineType, pciLayout }, rootPorts) => machineType.startsWith('pc-q35') && pciLayout !== 'bridge'
  ? `Applies immediately for up to ${rootPorts} devices, otherwise at the next start.` : appliesNow

/** @type {Editor} */
export const disk = {
  title: ({ basis, index }) => basis.disks[index] ? `Disk ${basis.disks[index].name}` : 'Add disk', Fields: DiskFields,
  start: ({ basis, vm, index }) => basis.disks[index] ? basis : withDevice(basis, 'disks', index, nextDisk(basis, vm.machine.detached ?? [])),
  isValid: props => !check(props).nameProblem && !check(props).sizeProblem,
  timing({ draft, basis, vm, index }) {
    const { bus = 'virtio' } = draft.disks[index]
    if (!basis.disks[index]) return bus.startsWith('virtio') ? hotPlugTiming(vm.machine.definition, 8) : appliesLater
    return draft.disks[index].bus === basis.disks[index].bus ? appliesNow : 'The bus changes at the next start. Other changes apply immediately.'
  },
}
