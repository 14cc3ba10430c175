import { h, together } from '../parts/element.js'
import { CheckField } from '../parts/fields.js'
import { bootLabel, effectiveOrder, isNetwork } from '../state/boot-order.js'

/**
 * Edits the boot order, and enables network boot for adapters.
 * @param {{ boot: string[], devices: string[], set: (boot: string[]) => void }} props
 */
export function BootOrder({ boot, devices, set }) {
  const order = effectiveOrder(boot, devices)
  /** @param {string} label @param {number} from @param {number} to */
  const swap = (label, from, to) => h('button.button.is-slim', {
    type: 'button', 'aria-label': `${label}: ${bootLabel(order[from])}`, disabled: order[to] === undefined,
    onClick: () => set(order.map((device, index) => index === from ? order[to] : index === to ? order[from] : device)),
  }, label)
  return together(
    order.map((device, index) => h('p.row', { key: device },
      swap('Move up', index, index - 1), swap('Move down', index, index + 1), `${index + 1}. ${bootLabel(device)}`)),
    [...new Set(devices.filter(isNetwork))].map(device => h(CheckField, {
      key: device, label: `Boot from adapter ${device.split('.')[1]} (PXE)`, isOn: order.includes(device),
      set: isOn => set(isOn ? [...order, device] : order.filter(other => other !== device)),
    })))
}
