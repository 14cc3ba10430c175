// The dialogs for the firmware, the boot order, the display and the chipset.
import { h, together } from '../parts/element.js'
import { CheckField, ChoiceField, optionsOf } from '../parts/fields.js'
import { WarningList } from '../parts/lists.js'
import { effectiveOrder } from '../state/boot-order.js'
import { bootDevicesIn, withFirmware } from '../state/machine-change.js'
import { hardwareOf } from '../state/machine-wish.js'
import { securityOf } from '../state/secure-boot.js'
import { useCluster } from '../state/store.js'
import { choiceTitle } from '../words/machine-fields.js'
import { BootOrder } from '../wizards/boot-order.js'
import { SecurityFields } from '../wizards/secure-boot.js'
import { StartWarnings } from './compute.js'
import { appliesLater } from './controls.js'

/** @param {EditorProps} props */
function FirmwareFields({ draft, basis, vm, set }) {
  const [kind, kindBefore] = [draft, basis].map(({ firmware }) => Object.keys(firmware)[0])
  const [security, before] = [draft, basis].map(securityOf)
  const unedited = withFirmware(basis, kind, basis)
  /** @param {Partial<import('../state/secure-boot.js').Security>} part */
  const setSecurity = part => {
    const [{ secureBoot, tpm }, usual] = [{ ...security, ...part }, securityOf(unedited)]
    set({
      secureBoot: secureBoot === usual.secureBoot ? unedited.secureBoot : secureBoot, tpm: tpm === usual.tpm ? unedited.tpm : tpm,
      secureBootKeys: secureBoot ? draft.secureBootKeys ?? unedited.secureBootKeys : undefined,
    })
  }
  const affectsBitLocker = before.tpm && (security.secureBoot !== before.secureBoot || !security.tpm || draft.secureBootKeys !== basis.secureBootKeys)
  return together(
    h('div.fields',
      h(ChoiceField, {
        label: 'Firmware', value: kind, set: kind => set(withFirmware(draft, kind, basis)),
        options: [...new Set(['bios', 'uefi', kindBefore])].map(kind => /** @type {[string, string]} */ ([kind, choiceTitle(kind)])),
        hint: 'In Hyper-V, generation 1 uses BIOS and generation 2 uses UEFI. Secure Boot and a TPM need UEFI.',
      }),
      kind === 'uefi' && h(SecurityFields, { form: security, set: setSecurity }),
      // Enrolled keys cannot be removed, and a VM that enables Secure Boot always gets the newer keys.
      security.secureBoot && securityOf(vm.machine.definition).secureBoot && !vm.machine.definition.secureBootKeys && h(CheckField, {
        label: 'Trust the newer Secure Boot keys', hint: 'Systems that Microsoft has signed since 2026 need them.',
        isOn: Boolean(draft.secureBootKeys), set: isOn => set({ secureBootKeys: isOn ? '2023' : undefined }),
      })),
    h(WarningList, { warnings: [
      ...kind === kindBefore ? [] : ['An installed guest usually does not boot with other firmware.'],
      ...affectsBitLocker ? ['BitLocker may ask for its recovery key after this change. Keep the key ready.'] : [],
    ] }),
    h(StartWarnings, { draft }))
}

/** @type {Editor} */
export const firmware = { title: () => 'Firmware', Fields: FirmwareFields, timing: () => appliesLater }

/** @type {Editor} */
export const boot = {
  title: () => 'Boot order',
  Fields: ({ draft, basis, set }) => together(
    h('p.quiet', bootDevicesIn(draft).length ? 'The firmware tries the devices in this order.' : 'The VM has no disk, CD-ROM drive or network adapter.'),
    h(BootOrder, {
      boot: draft.boot ?? [], devices: bootDevicesIn(draft),
      set: boot => set({ boot: boot.join() === effectiveOrder(basis.boot ?? [], bootDevicesIn(basis)).join() ? basis.boot : boot.length ? boot : undefined }),
    })),
  timing: () => appliesLater,
}

/** @type {Editor} */
export const display = {
  title: () => 'Display',
  Fields: ({ draft, set }) => h('div.fields', h(CheckField, {
    label: 'Enable display (VNC)', hint: 'Without a display, you can use only the serial console.', isOn: draft.vnc, set: vnc => set({ vnc }),
  })),
  timing: () => appliesLater,
}

/** @param {EditorProps} props */
function ChipsetFields({ draft, basis, set }) {
  const types = new Set([...hardwareOf(useCluster()).machineTypes, basis.machineType])
  const layoutOf = (/** @type {VMDefinition} */ { pciLayout }) => pciLayout ?? 'root-ports'
  return together(
    h('div.fields',
      h(ChoiceField, {
        label: 'Machine type', value: draft.machineType, options: optionsOf([...types]),
        set: machineType => set({ machineType, pciLayout: machineType.startsWith('pc-q35') ? basis.pciLayout : undefined }),
        hint: 'Q35 suits current guests. Use i440FX only for guests that need IDE disks.',
      }),
      draft.machineType.startsWith('pc-q35') && h(ChoiceField, {
        label: 'PCI layout', value: layoutOf(draft), options: [['bridge', 'Bridge'], ['root-ports', 'Root ports']],
        set: layout => set({ pciLayout: layout === layoutOf(basis) ? basis.pciLayout : /** @type {VMDefinition['pciLayout']} */ (layout) }),
        hint: 'A bridge shortens the pause of a migration. A change can rename the network interfaces in the guest.',
      }),
      h(CheckField, {
        label: 'Always include a USB controller', isOn: Boolean(draft.usb), set: isOn => set({ usb: isOn || undefined }),
        hint: 'You can then add USB devices while the VM runs. Windows guests always have a controller.',
      })),
    h(StartWarnings, { draft }))
}

/** @type {Editor} */
export const chipset = { title: () => 'Chipset', Fields: ChipsetFields, timing: () => appliesLater }
