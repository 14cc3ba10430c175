import { h, together } from '../parts/element.js'
import { ChoiceField, TextField } from '../parts/fields.js'
import { MultiPicker } from '../parts/picker.js'
import { vmLabel } from '../parts/vm-name.js'
import { vmChoicesIn } from '../state/choices.js'
import { nameOf } from '../state/machines.js'
import { useCluster } from '../state/store.js'
import { parseReadiness, readinessKinds, readinessWarning } from '../words/policy.js'

/** @type {Record<string, string | undefined>} */
const initialReadiness = { agent: 'agent', port: 'port:22', delay: '60s' }

/**
 * The dependencies and the readiness check of a VM.
 * @param {import('./policy.js').Props & { name: string }} props
 */
export function StartOrder({ name, policy: { startAfter = [], readiness, readinessTimeoutSeconds }, set }) {
  const others = vmChoicesIn(useCluster(), vm => nameOf(vm) !== name)
  const { kind, value } = parseReadiness(readiness)
  const warning = readinessWarning(readiness)
  return together(
    h('h3', 'Start order'),
    h('div.fields',
      h(MultiPicker, {
        label: 'Start after', choices: others, values: startAfter, set: names => set({ startAfter: names.length ? names : undefined }),
        hint: `After a failover or a cold start, ${vmLabel(name)} waits until these VMs are ready.`, empty: 'The cluster has no other VMs.',
      }),
      h(ChoiceField, {
        label: 'Ready when', hint: `VMs that start after ${vmLabel(name)} wait for this condition.`, value: kind,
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
