import { createMachine } from '../actions/cluster.js'
import { configurationActions } from '../actions/configuration.js'
import { importVMs } from '../actions/imports.js'
import { machineActions } from '../actions/machines.js'
import { useMenuSelection } from '../frame/context-menu.js'
import { Page } from '../frame/page.js'
import { h, memo, useDeferredValue, useMemo, useState } from '../parts/element.js'
import { Grid } from '../parts/grid.js'
import { Heading } from '../parts/heading.js'
import { Sign } from '../parts/sign.js'
import { useSteadyOrder } from '../parts/steady-order.js'
import { useStoredFlags } from '../parts/stored-flags.js'
import { exportButton } from '../parts/table.js'
import { go, pageOf, useFilter } from '../state/address.js'
import { isLoaded } from '../state/cluster.js'
import { visibleColumns } from '../state/columns.js'
import { displayNameOf, guestAddresses, isMoving, isStopped, isTemplate, memoryOf, nameOf, sortedMachines } from '../state/machines.js'
import { useDeletedMachines } from '../state/machines-kept.js'
import { needsAttention } from '../state/protection.js'
import { searchNameOf } from '../state/search.js'
import { useCluster, useStore } from '../state/store.js'
import { allTags, tagsOf } from '../state/tags.js'
import { machineCondition } from '../words/conditions.js'
import { counted, grouped, mebibytes, some } from '../words/numbers.js'
import { machineColumns, machineRecord } from './machine-columns.js'

/** @type {{ state: string, label: string, fits: (machine: VMStatus, cluster: Cluster) => boolean }[]} */
const filters = [
  { state: '', label: 'All', fits: () => true },
  { state: 'running', label: 'Running', fits: machine => machine.state === 'running' },
  { state: 'moving', label: 'Migrating', fits: isMoving },
  { state: 'stopped', label: 'Stopped', fits: isStopped },
  { state: 'template', label: 'Templates', fits: isTemplate },
  { state: 'attention', label: 'Needs attention', fits: needsAttention },
]

/** Not drawn anew for a letter in the field above it. */
const MachineGrid = memo(/** @type {Component<import('../parts/grid.js').GridProps<VMStatus>>} */ (Grid))

/** The width in rem that remains beside the panes, the check boxes and the Note column. */
function tableWidth() {
  const width = innerWidth / parseFloat(getComputedStyle(document.documentElement).fontSize)
  return width - (width > 75 ? 28 : 13) - 3.25 - 4.5
}

/** @param {VMStatus} machine */
const open = machine => go(pageOf('machines', nameOf(machine)))

export function Machines() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [state, setState] = useFilter('state')
  const [node, setNode] = useFilter('node')
  const [tag, setTag] = useFilter('tag')
  const [text, setText] = useState('')
  // The field shows each letter at once; the table follows when there is time.
  const sought = useDeferredValue(text)
  const [selected, select] = useState(/** @type {Set<string>} */ (new Set()))
  const [sorting, sort] = useState(/** @type {import('../parts/grid.js').Sorting} */ ({ column: 'Name' }))
  const [isHeld, hold] = useState(false)
  const all = sortedMachines(cluster)
  const { answer: deleted = [] } = useDeletedMachines()
  const tags = useMemo(() => allTags(all), [all])
  const [choices, choose] = useStoredFlags('vm-columns')
  const allColumns = useMemo(() => machineColumns(cluster), [cluster.load, cluster.tasks, cluster.status, all])
  const columns = useMemo(() => visibleColumns(allColumns, choices, tableWidth()), [allColumns, choices])
  const fitting = useMemo(() => {
    const { fits } = filters.find(filter => filter.state === state) ?? filters[0]
    const wanted = sought.trim().toLowerCase()
    return all.filter(machine => fits(machine, cluster) && (!node || machine.owner === node) && (!tag || tagsOf(machine).includes(tag))
      && textOf(machine).includes(wanted))
  }, [all, cluster.status, state, node, tag, sought])
  const rows = useSteadyOrder({ rows: fitting, columns, sorting, isHeld, nameOf })
  const chosen = all.filter(machine => selected.has(nameOf(machine)))
  useMenuSelection(chosen.map(nameOf))

  return h(Page, {
    title: 'VMs', isFull: true, shell: tag ? `apus vm list --tag ${tag}` : 'apus vm list',
    subject: chosen.length === 0 ? 'VMs' : chosen.length === 1 ? displayNameOf(chosen[0]) : counted(chosen.length, 'VM'),
    note: chosen.length === 0 ? 'Select VMs to see their actions.' : chosen.length > 1 ? some(chosen.map(displayNameOf)) : undefined,
    actions: [...chosen.length ? machineActions(chosen, session) : [], [createMachine(cluster, session), importVMs(cluster, session), ...configurationActions(session)]],
  },
    h(Heading, { title: 'VMs' }, h('div.toolbar',
      h('details.column-menu.less', h('summary.button', 'Columns'), h('div.menu', allColumns.filter(({ rank }) => rank !== undefined).map(column =>
        h('label', { key: column.title },
          h('input', { type: 'checkbox', checked: columns.includes(column), onChange: event => choose(column.title, event.target.checked) }), column.title)))),
      (tags.length > 0 || tag) && h('select.input', { 'aria-label': 'Tag', value: tag, onChange: event => setTag(event.target.value) },
        h('option', { value: '' }, 'All tags'), [...new Set([...tags, tag])].filter(Boolean).map(tag => h('option', { key: tag }, tag))),
      h('select.input', { 'aria-label': 'Node', value: node, onChange: event => setNode(event.target.value) },
        h('option', { value: '' }, 'All nodes'), [...cluster.nodes.keys()].map(name => h('option', { key: name }, name))))),
    h('div.toolbar',
      h('input.input', {
        type: 'search', placeholder: 'Name, node, state, tag or IP', 'aria-label': 'Filter', value: text,
        onChange: event => setText(event.target.value),
      }),
      h('span.choice', { role: 'group', 'aria-label': 'State' }, filters.map(({ state: choice, label, fits }) =>
        h('button', { key: choice, 'aria-pressed': choice === state, onClick: () => setState(choice) },
          choice === 'attention' && all.some(machine => fits(machine, cluster)) && h(Sign, { name: 'bad', tone: 'bad' }), label,
          h('span.count', grouped(all.filter(machine => fits(machine, cluster)).length)))))),
    h(MachineGrid, { label: 'VMs', columns, rows, nameOf, selected, select, sorting, sort, hold, open }),
    h('p.foot',
      chosen.length > 0 && h('span', `${grouped(chosen.length)} selected, ${mebibytes(memoryOf(chosen))}`),
      deleted.length > 0 && h('a', { href: pageOf('deleted-machines') }, `${grouped(deleted.length)} deleted`),
      exportButton({ name: 'VMs', rows, record: machine => machineRecord(machine, cluster) }),
      h('span', { role: 'status' }, !isLoaded(cluster, 'machines') ? 'Loading…'
        : `${rows.length < all.length ? `${grouped(rows.length)} of ` : ''}${counted(all.length, 'VM')}`)))
}

/** @param {VMStatus} machine */
const textOf = machine => [
  searchNameOf(machine), machine.planned && 'pending changes', machine.owner, machineCondition(machine).word, machine.note, ...tagsOf(machine), machine.machine.definition.description,
  ...guestAddresses(machine),
].join(' ').toLowerCase()
