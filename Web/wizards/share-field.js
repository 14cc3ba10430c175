import { h, together } from '../parts/element.js'
import { ChoiceField } from '../parts/fields.js'
import { pageOf } from '../state/address.js'
import { useShares } from '../views/shares.js'
import { listed } from '../words/numbers.js'

/**
 * Offers the cluster's shares for a path field, and links to the form that mounts one. It renders rows of a `div.fields`.
 * @param {{ use: FileShare['use'], value: string, onChange: (directory: string) => void }} props value: the text of the path field
 */
export function ShareField({ use, value, onChange }) {
  const { answer, problem } = useShares()
  const shares = answer?.filter(({ share }) => share.use === use) ?? []
  const chosen = shares.find(({ directory }) => `${value}/`.startsWith(directory.replace(/[^/]+$/, '')))
  const unmounted = Object.entries(chosen?.nodes ?? {}).filter(([, { state }]) => state !== 'mounted').map(([node]) => node).sort()
  return together(
    h(ChoiceField, {
      label: 'File share', value: chosen?.directory ?? '', set: onChange,
      hint: problem ?? (unmounted.length ? `This share is not available on ${listed(unmounted)}. The Storage page shows why.` : undefined),
      options: [
        ['', shares.length ? 'Another location' : 'None'],
        ...shares.map(({ share, source, directory }) => /** @type {[string, string]} */ ([directory, `${share.name} (${source})`])),
      ],
    }),
    h('p.hint', h('a', { href: `${pageOf('add-share')}?use=${use}` }, 'Mount an NFS or SMB share…')))
}
