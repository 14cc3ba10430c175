import { importActions, importVMs } from '../actions/imports.js'
import { Page } from '../frame/page.js'
import { h, useState } from '../parts/element.js'
import { Heading, heads } from '../parts/heading.js'
import { WarningList } from '../parts/lists.js'
import { ConditionText } from '../parts/sign.js'
import { table } from '../parts/table.js'
import { TaskBar } from '../parts/task-row.js'
import { VMLink } from '../parts/vm-name.js'
import { useImports } from '../state/imports.js'
import { toggled } from '../state/sets.js'
import { useCluster, useStore } from '../state/store.js'
import { importCondition, inImportWizard, sourceLabel } from '../words/imports.js'
import { counted } from '../words/numbers.js'
import { taskProgress } from '../words/tasks.js'
import { duration, moment } from '../words/times.js'

/**
 * Identifies a row. Two nodes can list imports of the same name.
 * @param {ImportStatus} status
 */
const keyOf = ({ node, name }) => `${node}/${name}`

/** Lists the imports of all nodes. */
export function Imports() {
  const cluster = useCluster()
  const session = useStore(state => state.session)
  const [reloads, setReloads] = useState(0)
  const [keys, setKeys] = useState(/** @type {Set<string>} */ (new Set()))
  const { imports, problem } = useImports(reloads)
  const selected = imports?.filter(status => keys.has(keyOf(status))) ?? []
  return h(Page, {
    title: 'Imports', shell: 'apus import list', subject: selected.length > 1 ? counted(selected.length, 'import') : selected[0]?.name,
    note: imports?.length && !selected.length ? 'Select imports to see their actions.' : undefined,
    actions: [importActions(selected, cluster, session, () => setReloads(count => count + 1)), [importVMs(cluster, session)]],
  },
    h(Heading, { title: 'Imports', note: 'Imports continue when you close the console.' }),
    problem ? h(WarningList, { warnings: [`The list cannot be updated. ${problem}`] }) : !imports && h('p.quiet', 'Loading…'),
    imports?.length === 0 && h('p', 'There are no imports.'),
    Boolean(imports?.length) && table({ name: 'imports', className: 'choose', rows: imports ?? [], record: importRecord },
      heads({ '': '', VM: '', Status: '', Source: 'less', Node: 'less', Started: 'less' }),
      h('tbody', imports?.map(status => h('tr', { key: keyOf(status) },
        h('td', h('input', {
          type: 'checkbox', 'aria-label': status.name, checked: keys.has(keyOf(status)), onChange: () => setKeys(toggled(keys, keyOf(status))),
        })),
        h('th', { scope: 'row' }, cluster.machines.has(status.name) ? h(VMLink, { name: status.name }) : status.name),
        h(StatusCell, { status }),
        h('td.less', h('bdi', sourceLabel(status.source))),
        h('td.less', status.node),
        h('td.less', moment(status.startedAt)))))))
}

/** @param {{ status: ImportStatus }} props */
function StatusCell({ status }) {
  const { phase, task, syncedAt, cutoverSeconds, problem } = status
  const details = [
    task && taskProgress(task), phase === 'ready' && syncedAt && `Last synchronized: ${moment(syncedAt)}`,
    cutoverSeconds && `Cutover time: ${duration(cutoverSeconds * 1000)}`, problem && inImportWizard(problem),
  ]
  return h('td', h(ConditionText, { is: importCondition(status) }), ' ', task && h(TaskBar, { task }),
    details.map((text, index) => text ? h('p.small.quiet', { key: index }, h('bdi', text)) : null))
}

/** @param {ImportStatus} status */
const importRecord = ({ name, phase, problem, source, node, startedAt, syncedAt, endedAt, cutoverSeconds }) => ({
  VM: name, Status: phase, Error: problem, Source: sourceLabel(source), Node: node, Started: startedAt, Synchronized: syncedAt, Ended: endedAt,
  'Cutover time (s)': cutoverSeconds,
})
