import { h, together, useState } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { nameOf, sortedMachines } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { parseReadiness, readinessKinds, readinessWarning } from '../words/policy.js'

/** @type {Record<string, string | undefined>} */
const initialReadiness = { agent: 'agent', port: 'port:22', delay: '60s' }

/**
 * The dependencies and the readiness check of a VM.
 * @param {import('./policy.js').Props & { name: string }} props
 */
export function StartOrder({ name, policy: { startAfter = [], readiness, readinessTimeoutSeconds }, set }) {
  // The selected VM is already a dependency. Another selection replaces it, because each arrow key changes the selection.
  const [selected, select] = useState('')
  const added = startAfter.filter(other => other !== selected)
  const others = sortedMachines(useCluster()).map(nameOf).filter(other => other !== name && !added.includes(other))
  const setDependencies = (/** @type {string[]} */ names) => set({ startAfter: names.length ? names : undefined })
  const { kind, value } = parseReadiness(readiness)
  const warning = readinessWarning(readiness)
  return together(
    h('h3', 'Start order'),
    h('div.fields',
      h(ChoiceField, {
        label: 'Start after', value: selected,
        set: other => { select(other); setDependencies(other ? [...added, other] : added) },
        hint: `After a failover or a cold start, ${name} waits until these VMs are ready.`,
        options: [['', 'Add a VM…'], ...others.map(other => /** @type {[string, string]} */ ([other, other]))],
      }),
      startAfter.length > 0 && h('p.hint.row', added.map(other => h('button.button.is-slim', {
        key: other, 'aria-label': `Remove ${other}`, onClick: () => setDependencies(startAfter.filter(kept => kept !== other)),
      }, `${other} ×`)), selected && h('button.button.is-slim', { onClick: () => select('') }, 'Add another VM')),
      h(ChoiceField, {
        label: 'Ready when', hint: `VMs that start after ${name} wait for this condition.`, value: kind,
        options: Object.entries(readinessKinds), set: kind => set({ readiness: initialReadiness[kind] }),
      }),
      kind === 'port' && h(TextField, {
        label: 'Port', value, set: text => set({ readiness: `port:${text.trim()}` }),
        hint: 'For example 389, or 192.0.2.5/24:389 if the guest has no agent. The page of the VM shows the result.',
      }),
      warning && h('p.hint', { role: 'status' }, h('span.warning', warning)),
      kind === 'delay' && h(TextField, {
        label: 'Delay (seconds)', value, set: text => set({ readiness: `${text}s` }), unit: 'seconds',
      }),
      h(TextField, {
        label: 'Readiness timeout (seconds)', hint: 'After this time, the dependent VMs start anyway.', value: String(readinessTimeoutSeconds ?? ''),
        set: text => set({ readinessTimeoutSeconds: text ? Number(text) : undefined }),
        unit: 'seconds', attributes: { placeholder: '300' },
      })))
}
