import { h } from '../parts/element.js'

/**
 * Selects the bus of a disk or the model of an adapter. As in a definition, undefined stands for virtio.
 * @template {string} T
 * @param {string} label
 * @param {Record<T, string>} choices
 * @param {T | undefined} value
 * @param {(value: T | undefined) => void} set
 */
export const modelSelect = (label, choices, value, set) => h('select.input', {
  'aria-label': label, title: 'VirtIO is fastest. Choose other hardware if the guest has no VirtIO drivers.', value: value ?? 'virtio',
  onChange: event => set(event.target.value === 'virtio' ? undefined : /** @type {T} */ (event.target.value)),
}, Object.entries(choices).map(([key, text]) => h('option', { key, value: key }, String(text))))
