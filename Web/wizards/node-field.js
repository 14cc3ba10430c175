import { h } from '../parts/element.js'
import { ChoiceField } from '../parts/fields.js'
import { useCluster } from '../state/store.js'

/**
 * Selects the node of a VM. An empty value lets the cluster select it.
 * @param {{ value: string, set: (node: string) => void }} props
 */
export const NodeField = ({ value, set }) => h(ChoiceField, { label: 'Node', value, set, options: [
  ['', 'Automatic (best node)'],
  ...[...useCluster().nodes.values()].map(({ name, state = 'up' }) =>
    /** @type {[string, string]} */ ([name, state === 'up' ? name : `${name} (${state})`])),
] })
