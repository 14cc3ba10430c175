import { Bar } from '../parts/bar.js'
import { h, together } from '../parts/element.js'
import { heads } from '../parts/heading.js'
import { useNow } from '../parts/now.js'
import { table } from '../parts/table.js'
import { resourcesLabel } from '../words/machine-fields.js'
import { bytes, outOf } from '../words/numbers.js'
import { duration, moment } from '../words/times.js'

/**
 * What the guest reports about itself. All of its text is untrusted.
 * @param {{ guest?: GuestInfo }} props
 */
export function Guest({ guest }) {
  const now = useNow()
  const addresses = guest?.interfaces.flatMap(({ name, addresses }) => addresses.length ? `${addresses.join(', ')} (${name})` : [])
  return together(
    h('section',
      h('h2.subhead', 'Guest', guest?.reportedAt && h('span.quiet', `Reported at ${moment(guest.reportedAt)}`)),
      guest?.unusedResources && h('p.note',
        `The guest does not use the added ${resourcesLabel(guest.unusedResources)}. Bring the added hardware online in the guest, or restart the VM.`),
      guest && h('dl.facts',
        fact('Operating system', guest.operatingSystem),
        fact('Kernel', guest.kernel),
        fact('Host name', guest.hostName),
        fact('IP addresses', addresses?.join(', ')),
        fact('Uptime', guest.startedAt && duration(Math.max(1000, now - Date.parse(guest.startedAt)))),
        fact('Memory in use', guest.memory && usage(guest.memory))),
      !guest?.reportedAt && h('p.quiet', 'The guest agent has not responded. Install qemu-guest-agent to see IP addresses and file systems.')),
    guest && guest.fileSystems.length > 0 && h('section',
      h('h2.subhead', 'File systems'),
      table({
        name: 'file systems', rows: guest.fileSystems,
        record: ({ mountPoint, type, usedBytes, totalBytes }) => ({ 'Mount point': mountPoint, Type: type, 'Used (bytes)': usedBytes, 'Size (bytes)': totalBytes }),
      },
        heads({ 'Mount point': '', Type: 'less', Used: 'number' }),
        h('tbody', guest.fileSystems.map((fileSystem, index) => h('tr', { key: index },
          h('th.wrap', { scope: 'row' }, h('bdi', fileSystem.mountPoint)),
          h('td.less.wrap', h('bdi', fileSystem.type)),
          h('td.number', usage(fileSystem))))))))
}

/** @param {string} label @param {ReactNode} value */
const fact = (label, value) => value && together(h('dt', label), h('dd', h('bdi', value)))

/** @param {{ usedBytes: number, totalBytes: number }} figures */
const usage = ({ usedBytes, totalBytes }) =>
  together(outOf(bytes(usedBytes), bytes(totalBytes)), ' ', h(Bar, { part: totalBytes ? Math.min(usedBytes / totalBytes, 1) : 0 }))
