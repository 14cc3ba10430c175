import { h, together } from '../parts/element.js'
import { CheckField, Option } from '../parts/fields.js'
import { heads } from '../parts/heading.js'
import { isEmpty } from '../state/disks.js'
import { toggled } from '../state/sets.js'
import { counted, listed } from '../words/numbers.js'
import { categories, categoryOf, disksNoticed } from '../words/validation.js'
import { ServerWords } from './server-words.js'
import { ShellLine } from './wizard.js'

/**
 * @typedef {object} Choice
 * @property {Set<string>} left nodes that are not tested
 * @property {string[]} words of nodes that are to be added
 * @property {Set<string>} [chosen] categories; all when absent
 * @property {boolean} writesToDisks
 * @property {boolean} [allPairs] whether network and migration tests cover every pair of nodes
 * @typedef {{ offer: ValidationOffer, choice: Choice, choose: (part: Partial<Choice>) => void }} Props
 */

/** @param {Props} props */
export const SelectServers = ({ offer, choice: { left, words }, choose }) => together(
  h('p', offer.cluster ? `Select the nodes of ${offer.cluster} to validate. The tests compare them and check the connections between them.`
    : `${offer.node} is a standalone node. Add the other nodes of the planned cluster.`),
  h('table.choose.is-small',
    heads({ '': '', Node: '' }),
    h('tbody', offer.nodes.map(node => h('tr', { key: node },
      h('td', h('input', {
        type: 'checkbox', checked: !left.has(node), 'aria-label': node, onChange: () => choose({ left: toggled(left, node) }),
      })),
      h('th', { scope: 'row' }, node))))),
  h('h3', 'Nodes to add'),
  h(ServerWords, { words, setWords: words => choose({ words }) }))

/** @param {Props} props */
export function TestingOptions({ offer, choice: { chosen, writesToDisks, allPairs = false }, choose }) {
  return together(
    h(Option, {
      name: 'tests', isChosen: !chosen, choose: () => choose({ chosen: undefined }),
      note: `${counted(offer.tests.length, 'test')}. Only a full report counts as validation for a new cluster or node.`,
    }, 'Run all tests (recommended)'),
    h(Option, {
      name: 'tests', isChosen: Boolean(chosen), choose: () => choose({ chosen: new Set(offer.tests.map(categoryOf)) }),
      note: 'For example, after a repair.',
    }, 'Run only selected tests'),
    chosen && h('div.checks', categories.map(({ id, title, purpose }) => h('label', { key: id },
      h('input', { type: 'checkbox', checked: chosen.has(id), onChange: () => choose({ chosen: toggled(chosen, id) }) }),
      h('span', title, ' ', h('span.quiet', offer.tests.filter(test => categoryOf(test) === id).length), h('small', purpose))))),
    h(CheckField, {
      label: 'Test all pairs of nodes', hint: 'By default, each node is tested with its neighbors in a ring, which is faster with four or more nodes.',
      isOn: allPairs, set: allPairs => choose({ allPairs }),
    }),
    h('h3', 'Disks for write tests'),
    h('p.quiet', 'Some tests write to the area between 10 MiB and 17 MiB of a disk and then restore the original data.'),
    h(Option, {
      name: 'disks', isChosen: writesToDisks, choose: () => choose({ writesToDisks: true }),
      note: emptyDisks(offer) || offer.diskProblem || 'No empty disk is available.',
    }, 'All empty disks (recommended)'),
    h(Option, {
      name: 'disks', isChosen: !writesToDisks, choose: () => choose({ writesToDisks: false }), note: 'Tests that need a disk are skipped.',
    }, 'None'))
}

/** @param {Props} props */
export function Confirmation({ offer, choice }) {
  const nodes = offer.nodes.filter(node => !choice.left.has(node))
  const tests = offer.tests.filter(test => choice.chosen?.has(categoryOf(test)) ?? true)
  const used = categories.filter(category => tests.some(test => categoryOf(test) === category.id))
  const written = choice.writesToDisks && used.some(category => category.id === 'storage') ? emptyDisks(offer) : ''
  const noticed = [...used.flatMap(category => category.noticed ?? []), ...written ? [disksNoticed] : []]
  return together(
    h('dl.facts',
      h('dt', 'Nodes'), h('dd', listed(nodes), choice.words.length > 0 && ` and ${counted(choice.words.length, 'node')} to be added`),
      h('dt', 'Tests'), h('dd', `${tests.length}: ${used.map(category => category.title).join(', ')}`),
      h('dt', 'Disks for write tests'), h('dd', written || 'None')),
    h('h3', 'Side effects'),
    h('ul.plain', (noticed.length ? noticed : ['None. All selected tests are read-only.']).map(sentence => h('li', { key: sentence }, sentence))),
    h(ShellLine, { command: commandFor(choice, nodes) }))
}

/** @param {ValidationOffer} offer */
const emptyDisks = offer => listed(offer.disks.filter(isEmpty).map(disk => `LUN ${disk.lun}`))

/** @param {Choice} choice @param {string[]} nodes */
const commandFor = ({ left, words, chosen, writesToDisks, allPairs }, nodes) => [
  'apus validate', ...left.size ? nodes : [], ...words.map(() => '--token TOKEN'),
  chosen && `--tests ${[...chosen].join(',')}`, writesToDisks && '--all-empty-disks', allPairs && '--all-pairs', '--yes',
].filter(Boolean).join(' ')
