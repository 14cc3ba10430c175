import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { helpSection, helpSections } from '../words/help.js'

globalThis.React = { createElement: (tag, attributes, ...children) => ({ $$typeof: true, tag, ...attributes, children }) }
const { Markdown, sectionID } = await import('../parts/markdown.js')
const { manualAddress } = await import('../state/manual.js')
const library = { exports: {}, module: {} }
runInNewContext(readFileSync('/usr/share/javascript/marked/marked.umd.min.js', 'utf8'), library)

const root = new URL('../../Docs', import.meta.url).pathname
const flattened = node => node?.children ? [node, ...node.children.flatMap(flattened)] : node ? [node] : []
const rendered = (text, page) => flattened(Markdown({ tokens: library.exports.lexer(text), page }))
const textOf = nodes => nodes.filter(node => typeof node === 'string').join('')
const pages = new Map(readdirSync(root).filter(name => name.endsWith('.md'))
  .map(name => [name, rendered(readFileSync(`${root}/${name}`, 'utf8'), name)]))

function exists(address) {
  const [, page, section] = address.match(/^#?\/manual\/([^?]+)(?:\?section=(.+))?$/)
  return section && pages.has(page) ? pages.get(page).some(node => node.id === sectionID(section)) : existsSync(`${root}/${page}`)
}

test('Every page of the console has a section of the manual', () => {
  const source = readFileSync(new URL('../views/pages.js', import.meta.url), 'utf8')
  const places = [...source.matchAll(/(?:case|place ===) '([a-z-]*)'/g)].map(match => match[1])
  assert.ok(places.length > 40)
  assert.deepEqual(places.filter(place => !helpSections[place]), [], 'Add these pages to words/help.js.')
  assert.deepEqual(Object.values(helpSections).filter(section => !exists(manualAddress(section))), [])
})

test('A page uses the section of its object unless it has its own', () => {
  assert.equal(helpSection(['machines', 'web1', 'snapshots']), 'managing-vms.md#snapshots')
  assert.equal(helpSection(['users', 'anna', 'change']), 'users.md')
  assert.equal(helpSection(['constructor']), 'console.md')
})

test('The links and pictures of the rendered manual have targets', () => {
  const addresses = [...pages.values()].flat().filter(node => node.tag === 'a' || node.tag === 'img').map(node => node.href ?? node.src)
  assert.ok(addresses.length > 500)
  assert.deepEqual(addresses.filter(address => !address.startsWith('http') && !exists(address)), [])
})

test('Links are relative to their page, and only HTTP links leave the node', () => {
  const [page, other] = ['README.md', 'ceph.md']
  const cases = {
    [`../${other}#space`]: `#/manual/${other}?section=space`, '#why': `#/manual/decisions/${page}?section=why`,
    '../pictures/a.svg': '/manual/pictures/a.svg', 'https://restic.net': 'https://restic.net', 'javascript:alert(1)': undefined,
  }
  for (const [target, address] of Object.entries(cases)) assert.equal(manualAddress(target, `decisions/${page}`), address)
})

test('HTML and entities in code stay text, and comments are omitted', () => {
  const nodes = rendered('<!-- note -->\n\nA & "B" <b>c</b> `<d> &amp;`\n\n    <e> &lt;\n\n| F |\n|---|\n| `g \\| h` |', 'README.md')
  assert.equal(textOf(nodes), 'A & "B" <b>c</b> <d> &amp;<e> &lt;Fg | h')
  assert.ok(!nodes.some(node => node.tag === 'b'))
})
