import { isOvercommitted } from '../state/space.js'
import { bytes } from '../words/numbers.js'
import { h } from './element.js'

/**
 * The used part of a volume, and the part into which its thin disks can grow. The figures must also be shown as text.
 * @param {{ volume: import('../state/disks.js').Volume }} props
 */
export function SpaceBar({ volume }) {
  const { usedPart, disk: { byteCount, provisionedByteCount = 0 } } = volume
  return h('span.space-bar', {
    'aria-hidden': true, className: isOvercommitted(volume) && 'is-overcommitted',
    title: `${bytes(byteCount * usedPart)} used and ${bytes(provisionedByteCount)} provisioned of ${bytes(byteCount)}`,
    style: { '--used': `${usedPart * 100}%`, '--provisioned': `${Math.min(provisionedByteCount / byteCount, 1) * 100}%` },
  })
}
