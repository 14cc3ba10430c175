import { reportEdit } from '../parts/edited.js'
import { h, memo, together, useEffect, useId, useRef, useState } from '../parts/element.js'
import { hasPorts, hasType, isValidRule, newRule, parseRules, protocols, ruleProblems } from '../state/firewall-rule.js'
import { counted, grouped } from '../words/numbers.js'

/** @typedef {import('../state/firewall-rule.js').RuleRow} RuleRow */
/** @typedef {RuleRow & { id?: number }} EditedRow id: keeps the inputs with their rule when it moves */
/** @typedef {{ change(index: number, part: Partial<RuleRow>): void, move(index: number, to: number): void, remove(index: number): void }} Edits */

/** A list can have 2,000 rules, which are too many inputs for one page. */
const pageSize = 50

/** @type {Record<keyof RuleRow, string>} */
const labels = {
  direction: 'Direction', action: 'Action', protocol: 'Protocol', protocolNumber: 'Protocol number', ports: 'Ports', icmpType: 'ICMP type',
  source: 'Source', sourcePorts: 'Source ports', destination: 'Destination', comment: 'Comment',
}
const titles = ['No.', 'Direction', 'Action', 'Protocol', 'Ports', 'Source', 'Source ports', 'Destination', 'Comment']

/** @type {Record<'direction' | 'action' | 'protocol', string[][]>} */
const options = {
  direction: [['in', 'In'], ['out', 'Out']], action: [['accept', 'Accept'], ['drop', 'Drop']],
  protocol: [['', 'Any'], ...protocols.map(({ name, label }) => [name, label]), ['number', 'Other']],
}

/**
 * Edits a list of firewall rules, and shows each error at its row.
 * @param {{ rows: EditedRow[], set: (rows: EditedRow[]) => void, adapter?: string }} props adapter: distinguishes several tables of a form
 */
export function RuleTable({ rows: given, set, adapter }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null))
  const rows = given.map((row, index) => row.id === undefined ? { ...row, id: index } : row)
  const [wantedPage, setPage] = useState(0)
  const [isPasting, setPasting] = useState(false)
  const [focus, setFocus] = useState({ selector: '' })
  useEffect(() => { /** @type {HTMLElement | null | undefined} */ (focus.selector ? box.current?.querySelector(focus.selector) : null)?.focus() }, [focus])
  const lastPage = Math.max(0, Math.ceil(rows.length / pageSize) - 1)
  const first = Math.min(wantedPage, lastPage) * pageSize
  const suffix = adapter ? ` of ${adapter}` : ''

  /** @param {number} index @param {string} control selects the control of the row that gets the focus */
  const show = (index, control) => {
    setPage(Math.floor(index / pageSize))
    setFocus({ selector: `[data-rule="${index}"] ${control}` })
  }
  /** @param {EditedRow[]} next */
  const update = next => {
    set(next)
    reportEdit(box.current)
  }
  /** @param {RuleRow[]} added */
  const add = added => {
    const firstID = Math.max(-1, ...rows.map(({ id = 0 }) => id)) + 1
    update([...rows, ...added.map((row, offset) => ({ ...row, id: firstID + offset }))])
    show(rows.length, 'select')
  }
  // The rows get this reference instead of new functions, so that a keystroke renders only its own row.
  const edits = useRef(/** @type {Edits} */ ({}))
  edits.current = {
    change: (index, part) => set(rows.map((row, other) => other === index ? { ...row, ...part } : row)),
    move(index, wanted) {
      const to = Math.max(0, Math.min(wanted, rows.length - 1))
      if (to === index) return
      const others = rows.filter((_, other) => other !== index)
      update([...others.slice(0, to), rows[index], ...others.slice(to)])
      if (to < first || to >= first + pageSize) show(to, to < index ? '.up' : '.down')
    },
    remove(index) {
      update(rows.filter((_, other) => other !== index))
      if (rows.length === 1) setFocus({ selector: '.add' })
      else show(Math.min(index, rows.length - 2), '.remove')
    },
  }
  const invalid = rows.flatMap((row, index) => isValidRule(row) ? [] : [index])

  return h('div.rule-editor', { ref: box },
    rows.length === 0 ? h('p.quiet', 'No rules.') : h('table', { 'aria-label': `Rules${suffix}` },
      h('thead', h('tr', titles.map(title => h('th', { key: title, scope: 'col' }, title)), h('td'))),
      rows.slice(first, first + pageSize).map((row, offset) =>
        h(Row, { key: row.id, row, index: first + offset, isLast: first + offset === rows.length - 1, suffix, edits }))),
    h('div.row',
      h('button.button.add', { type: 'button', 'aria-label': adapter && `Add rule to ${adapter}`, onClick: () => add([newRule]) }, 'Add rule'),
      h('button.button', { type: 'button', 'aria-expanded': isPasting, onClick: () => setPasting(!isPasting) }, 'Paste rules…'),
      invalid.length > 0 && h('button.remedy.bad', { type: 'button', onClick: () => show(invalid[0], '[aria-invalid="true"]') },
        `${counted(invalid.length, 'rule')} ${invalid.length === 1 ? 'has' : 'have'} errors`),
      lastPage > 0 && h('select.input', { 'aria-label': `Page of the rules${suffix}`, value: first / pageSize, onChange: event => setPage(Number(event.target.value)) },
        Array.from({ length: lastPage + 1 }, (_, page) => h('option', { key: page, value: page },
          `Rules ${grouped(page * pageSize + 1)} to ${grouped(Math.min(rows.length, (page + 1) * pageSize))}`)))),
    isPasting && h(PastedRules, { suffix, add: added => { add(added); setPasting(false) } }))
}

/** @type {Component<{ row: RuleRow, index: number, isLast: boolean, suffix: string, edits: Reference<Edits> }>} */
const Row = memo(({ row, index, isLast, suffix, edits }) => {
  const errorID = useId()
  const problems = ruleProblems(row)
  const messages = /** @type {[keyof RuleRow, string][]} */ (Object.entries(problems))
  const name = `rule ${index + 1}${suffix}`
  /** @param {keyof RuleRow} field @returns {Attributes} */
  const bound = field => ({
    'aria-label': `${labels[field]} of ${name}`, value: row[field], ...field in problems && { 'aria-invalid': true, 'aria-describedby': errorID },
    onChange: event => edits.current.change(index, { [field]: event.target.value }),
  })
  /** @param {keyof RuleRow} field @param {ReactNode[]} controls */
  const cell = (field, ...controls) => h('td', { className: field, 'data-title': labels[field] }, ...controls)
  /** @param {keyof typeof options} field */
  const select = field => h('select.input', bound(field), options[field].map(([value, label]) => h('option', { key: value, value }, label)))
  /** @param {keyof RuleRow} field */
  const input = (field, placeholder = 'Any') => h('input.input', { ...bound(field), placeholder, title: row[field], spellCheck: field === 'comment' })
  /** @param {string} className @param {string} label @param {string} symbol @param {() => void} onClick */
  const button = (className, label, symbol, onClick, isUseless = false) =>
    h('button', { type: 'button', className, 'aria-label': label, title: label, 'aria-disabled': isUseless, onClick }, symbol)
  return h('tbody', { 'data-rule': index },
    h('tr',
      h('td.position', { 'data-title': 'No.' }, h(Position, { name, index, move: to => edits.current.move(index, to) })),
      cell('direction', select('direction')),
      cell('action', select('action')),
      cell('protocol', select('protocol')),
      hasType(row) ? cell('icmpType', h('small', 'Type'), input('icmpType'))
        : row.protocol === 'number' ? cell('protocolNumber', h('small', 'Number'), input('protocolNumber', ''))
        : cell('ports', hasPorts(row) && input('ports')),
      cell('source', input('source')),
      cell('sourcePorts', hasPorts(row) && input('sourcePorts')),
      cell('destination', input('destination')),
      cell('comment', input('comment', '')),
      h('td.row-buttons',
        button('up', `Move up ${name}`, '↑', () => edits.current.move(index, index - 1), index === 0),
        button('down', `Move down ${name}`, '↓', () => edits.current.move(index, index + 1), isLast),
        button('remove', `Remove ${name}`, '×', () => edits.current.remove(index)))),
    messages.length > 0 && h('tr.errors', h('td', { colSpan: titles.length + 1, id: errorID },
      messages.map(([field, message]) => h('p.bad', { key: field }, `${labels[field]}: `, h('bdi', message))))))
})

/**
 * The number of a rule. Another number moves the rule there.
 * @param {{ name: string, index: number, move: (to: number) => void }} props
 */
function Position({ name, index, move }) {
  const [typed, setTyped] = useState(/** @type {string | undefined} */ (undefined))
  const apply = () => {
    if (typed && /^\d+$/.test(typed)) move(Number(typed) - 1)
    setTyped(undefined)
  }
  return h('input.input', {
    'aria-label': `Position of ${name}`, title: 'Enter another number to move the rule.', inputMode: 'numeric', value: typed ?? index + 1,
    onChange: event => setTyped(event.target.value), onBlur: apply, onKeyDown: event => { if (event.key === 'Enter') apply() },
  })
}

/**
 * Adds rules in the syntax of the CLI.
 * @param {{ suffix: string, add: (rows: RuleRow[]) => void }} props
 */
function PastedRules({ suffix, add }) {
  const [text, setText] = useState('')
  const { rows, problem } = parseRules(text)
  return together(
    h('textarea.input', {
      'aria-label': `Rules as text${suffix}`, rows: 5, spellCheck: false, autoFocus: true, value: text, 'aria-invalid': Boolean(problem),
      placeholder: 'in accept tcp port 22 from 192.0.2.0/24 # SSH', onChange: event => setText(event.target.value),
    }),
    h('div.row',
      h('button.button', { type: 'button', disabled: Boolean(problem) || rows.length === 0, onClick: () => add(rows) }, 'Add to table'),
      h('small', { role: 'status', className: problem ? 'bad' : 'quiet' }, problem ?? 'Enter one rule per line, in the syntax of the CLI.')))
}
