import { h } from '../parts/element.js'
import { ChoiceField } from '../parts/fields.js'
import { volumesOf } from '../state/disks.js'
import { useCluster } from '../state/store.js'
import { bytes } from '../words/numbers.js'

/**
 * Where something new lies.
 * @param {{ value: string, set: (volume: string) => void, automatic?: string }} props automatic: describes the default
 */
export const VolumeField = ({ value, set, automatic = 'most free space' }) => h(ChoiceField, { label: 'Volume', value, set, options: [
  ['', `Automatic (${automatic})`],
  ...volumesOf(useCluster()).map(({ label, disk, largestFree }) =>
    /** @type {[string, string]} */ ([label, `${label} (${bytes(disk.freeByteCount ?? 0)} free, ${bytes(largestFree)} contiguous)`])),
] })
