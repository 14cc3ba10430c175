import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { commandActions, shellOnly } from '../words/command-actions.js'
import { inConsole, remedyFor, withRemedies } from '../words/commands.js'
import { literalsIn, recommendedCommands } from './recommended-commands.js'

const read = path => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8')
const linksOf = (message, vm) => withRemedies(message, vm).filter(part => typeof part !== 'string').map(part => part.to)

test('Every command that a node recommends has an action, or a reason why it has none', () => {
  // The programs print their messages in a shell.
  const commands = recommendedCommands().filter(({ file }) => /^Sources\/(?!Programs)/.test(file))
  assert.ok(commands.length > 400)
  const deadEnds = commands.filter(({ command }) => !remedyFor(command) && !shellOnly.some(([pattern]) => pattern.test(command.slice(5))))
  assert.deepEqual(deadEnds.map(({ file, line, command }) => `${file}:${line}: ${command}`), [], 'Add them to words/command-actions.js.')
})

test('Every action of the table has a page and a label in the console', () => {
  const pages = read('views/pages.js')
  const sources = ['actions', 'dialogs', 'views', 'wizards', 'parts', 'frame']
    .flatMap(directory => readdirSync(new URL(`../${directory}`, import.meta.url)).map(file => read(`${directory}/${file}`))).join()
  for (const [, label, page] of commandActions) {
    const [place, , part] = page.split(/[/?]/)
    assert.ok(pages.includes(`'${place}'`) && (!part || sources.includes(`'${part}'`)), page)
    assert.ok(label === '*' || sources.includes(label), label)
  }
})

test('A message names the action in the place of its command', () => {
  const cases = [
    ['Power it off with: apus vm stop web1 --force', 'Power it off with "Power off".', '#/machines/web1'],
    ['Stop it first with `apus vm stop web1`. Then retry.', 'Stop it first with "Shut down". Then retry.', '#/machines/web1'],
    ['Set one with `apus cluster quorum set --witness auto`.', 'Set one with "Configure quorum and witness".', '#/quorum'],
    ['Run `apus disk list`, and try again.', 'Open "Storage", and try again.', '#/storage'],
    ['If it stays off, run: apus node confirm-off n2', 'If it stays off, use "Confirm node is off".', '#/nodes/n2'],
    ['See: apus vm show web-1', 'See "web-1".', '#/machines/web-1'],
    ['Move it: apus vm move-disks NAME VOLUME', 'Move it: "Move disks".', '#/machines'],
    ['Run `apus site token --quota SIZE` at the other site.', 'Use "Create pairing token" at the other site.', undefined],
  ]
  for (const [message, text, link] of cases) assert.deepEqual([inConsole(message), linksOf(message)], [text, [link]])
  assert.deepEqual(linksOf('Add one with `apus vm set NAME owners=NODE`.', 'db'), ['#/machines/db/policy'])
  assert.deepEqual(linksOf('See: apus vm show ../users?x'), ['#/machines/..%2Fusers%3Fx'])
  for (const text of ['Reset it with: apus cluster destroy --local', 'The user apus has no role.', '']) assert.equal(inConsole(text), text)
})

test('Commands are found across joined literals and interpolations, and not in comments', () => {
  const texts = (source, isSwift) => literalsIn(source, isSwift).map(({ text }) => text).filter(text => text.includes('apus'))
  assert.deepEqual(texts('// "apus a"\nf("Run `apus vm "\n  + "stop \\(name("x"))`.")', true), ['Run `apus vm stop VALUE`.'])
  assert.deepEqual(texts('"""\n  See: apus vm \\\n  list\n  """', true), ['\n  See: apus vm list\n  '])
  assert.deepEqual(texts("text.split(/'/); `apus vm show ${f({ a: `b` })}` /* 'apus a' */", false), ['apus vm show VALUE'])
})
