// The VMs in the tree, grouped by tag. A closed group renders no VMs, and an unchanged VM is not rendered again.
import { h, memo, together, useState } from '../parts/element.js'
import { ConditionSign, Sign } from '../parts/sign.js'
import { useStoredFlags } from '../parts/stored-flags.js'
import { pageOf } from '../state/address.js'
import { displayNameOf, nameOf } from '../state/machines.js'
import { useStore } from '../state/store.js'
import { tagGroups } from '../state/tags.js'
import { machineCondition } from '../words/conditions.js'
import { grouped } from '../words/numbers.js'

// These limits keep the nodes and volumes near the top of the tree.
const groupsShown = 6
const vmsShown = 25

/** A tag can be a property name of objects, such as "constructor". */
const keyOf = (/** @type {string} */ tag) => `#${tag}`

/** @param {{ current?: string }} props current: the VM whose page is open */
function Groups({ current }) {
  const groups = useStore(state => tagGroups(state.cluster))
  const [opened, setOpened] = useStoredFlags('tree')
  const [showsAll, setShowsAll] = useState(false)
  const owners = groups.filter(({ vms }) => vms.some(vm => nameOf(vm) === current))
  // The group of the current VM is open, unless the user has closed it.
  const revealed = owners.find(({ tag }) => opened[keyOf(tag)]) ?? owners.find(({ tag }) => opened[keyOf(tag)] === undefined)
  const isOpen = (/** @type {typeof groups[0]} */ group) => opened[keyOf(group.tag)] ?? group === revealed
  const shown = groups.filter((group, index) => showsAll || index < groupsShown || isOpen(group))
  return together(
    shown.map(group => h(Group, { key: group.tag, group, current, isOpen: isOpen(group), toggle: () => setOpened(keyOf(group.tag), !isOpen(group)) })),
    (showsAll || shown.length < groups.length) && h('li', h('button.more', { onClick: () => setShowsAll(!showsAll) },
      showsAll ? 'Show fewer tags' : `Show all ${grouped(groups.length)} groups`)))
}

/** The items of the VMs branch. */
export const VMGroups = memo(Groups)

/** @param {{ group: import('../state/tags.js').TagGroup, current?: string, isOpen: boolean, toggle: () => void }} props */
function Group({ group: { tag, vms, faults }, current, isOpen, toggle }) {
  const [showsAll, setShowsAll] = useState(false)
  const shown = isOpen ? vms.filter((vm, index) => showsAll || index < vmsShown || nameOf(vm) === current) : []
  return h('li', h('details.tag-group', { open: isOpen },
    h('summary', { onClick: event => { event.preventDefault(); toggle() } },
      h('span', tag || h('i', 'Untagged')), ' ', faults > 0 && h(Sign, { name: 'bad', tone: 'bad', word: `${grouped(faults)} with a fault,` }), ' ',
      h('span.count', grouped(vms.length))),
    isOpen && h('ul',
      shown.map(vm => h(Item, { key: nameOf(vm), vm, isCurrent: nameOf(vm) === current })),
      shown.length < vms.length && h('li', h('button.more', { onClick: () => setShowsAll(true) }, `Show all ${grouped(vms.length)}`)))))
}

const Item = memo((/** @type {{ vm: VMStatus, isCurrent: boolean }} */ { vm, isCurrent }) => h('li',
  h('a', { href: pageOf('machines', nameOf(vm)), title: displayNameOf(vm), 'aria-current': isCurrent ? 'page' : undefined },
    h('span', h('bdi', displayNameOf(vm))), ' ', h(ConditionSign, { is: machineCondition(vm) }))))
