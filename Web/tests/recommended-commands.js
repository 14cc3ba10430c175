// Lists the `apus` commands in the string literals of Sources/ and Web/. As a program, it prints them as JSON.
import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { commandsIn } from '../words/commands.js'

const root = fileURLToPath(new URL('../../', import.meta.url))

/** Stands for an interpolation. */
export const interpolation = 'VALUE'

/** Test tools, generated descriptions, and the patterns that match commands. */
const skipped = /^Sources\/Testing|\+Generated\.swift$|^Web\/(tests|types)|^Web\/words\/command(s|-actions)\.js$/

const filesIn = directory => readdirSync(root + directory, { withFileTypes: true }).flatMap(entry => {
  const path = `${directory}/${entry.name}`
  return skipped.test(path) ? [] : entry.isDirectory() ? filesIn(path) : /\.(swift|js)$/.test(path) ? [path] : []
})

/**
 * Returns the string literals of a Swift or JavaScript source, each with its offset. Literals joined by `+` are one text.
 * @returns {{ text: string, offset: number }[]}
 */
export function literalsIn(source, isSwift) {
  const literals = []
  const token = isSwift ? /\/\/.*|\/\*[^]*?\*\/|#"[^]*?"#|"""|["()]/g
    : /\/\/.*|\/\*[^]*?\*\/|(?<=[(=,:[] ?)\/(?:\\.|\[.*?\]|[^/\n])+\/|['"`{}]/g
  let at = 0

  function readCode(isInterpolation) {
    let [depth, previous, previousEnd] = [0, undefined, 0]
    for (let match; token.lastIndex = at, match = token.exec(source);) {
      at = token.lastIndex
      if (match[0] === '(' || match[0] === '{') depth++
      else if (match[0] === ')' || match[0] === '}') {
        if (depth-- === 0 && isInterpolation) return
      } else if (/^['"`]/.test(match[0])) {
        const text = readString(match[0])
        const gap = previous && source.slice(previousEnd, match.index)
        if (/^\s*\+\s*$/.test(gap)) previous.text += text
        else literals.push(previous = { text, offset: match.index })
        // An expression that is appended to an unfinished text counts as an interpolation.
        if (/[ =]$/.test(text) && /^\s*\+\s*[^\s'"`]/.test(source.slice(at, at + 80))) previous.text += interpolation
        previousEnd = at
      }
    }
    at = source.length
  }

  function readString(quote) {
    let text = ''
    while (at < source.length && !source.startsWith(quote, at)) {
      if (isSwift ? source.startsWith('\\(', at) : quote === '`' && source.startsWith('${', at)) {
        at += 2
        readCode(true)
        text += interpolation
      } else if (source[at] !== '\\') text += source[at++]
      else {
        const [escape, character] = /^\\(?:\n *|([^]))/.exec(source.slice(at, at + 80))
        text += character === 'n' ? '\n' : character ?? ''
        at += escape.length
      }
    }
    at += quote.length
    return text
  }

  readCode(false)
  return literals
}

/** Labels of key derivations, which only look like commands. */
const keyLabel = /^apus (join token|witness \w+)$/

const token = 'apus1.sample'

/** Values for the placeholders that are not names, by the placeholder or by the words before it. */
const samples = [
  [/\bSIZE\b/, '1GiB'], [/\bTIME\b/, '1s'], [/COUNT\/1s/, '3/6h'], [/(?<=task (show|cancel|follow) )\w+/, 'abcd1234'],
  [/VALUE(?= --restart)(?<=--to VALUE)/, 'site/node'],
  [/KEY=VALUE/, 'vcpus=2'], [/(?<=maxVcpus=)VALUE|VALUE(?=MiB|s\b)/, '4'],
  [/(?<=machine=)VALUE/, 'pc-q35-7.2'], [/(?<=convert-disks \w+ )VALUE/, 'thin'], [/(?<=--role )VALUE/, 'reader'],
  [/(?<=user role \w+ )VALUE/, 'reader'], [/(?<=--witness )VALUE/, 'auto'], [/(?<=(--point|--delete) )ID/, '1'],
  [/(?<=^apus report( diff)? )VALUE/, '1'], [/(?<=--token |node add )(TOKEN|VALUE)/, token], [/,\.\.\./, ''], [/(\|\w+)+/, ''],
  [/SERVER:\/PATH/, 'nas:/export'], [/(?<=share add \w+ )'VALUE'/, '//nas/share'], [/(?<=--use )VALUE/, 'backups'], [/(?<=--user 'VALUE')VALUE/, ''],
  [/(?<=add ceph )VALUE/, 'pool/image'], [/\b(NEW-)?(PATH|DIRECTORY|LOCATION)\b/, '/srv/sample'], [/\bADDRESS\b/, '192.0.2.1'],
]

/** Splits a command into arguments, with a sample value for each placeholder. */
function argumentsOf(command) {
  let count = 0
  const text = samples.reduce((text, [pattern, value]) => text.replace(pattern, value), command)
  return text.match(/"[^"]*"|'[^']*'|\S+/g).slice(1).map(word => /^["'].* .*["']$|^STOP$/.test(word) ? word.replace(/["']/g, '')
    : word.replace(/["']/g, '').replace(/(?<![A-Za-z])[A-Z]{2}[A-Z-]*(?![A-Za-z])/g, () => `name${++count}`))
}

/**
 * The commands with their places. An incomplete command may omit required arguments: it is a reference in a help text, or the code
 * computes its remaining words.
 * @returns {{ command: string, arguments: string[], isIncomplete: boolean, isHelp: boolean, file: string, line: number, text: string }[]}
 */
export const recommendedCommands = () => [...filesIn('Sources'), ...filesIn('Web')].flatMap(file => {
  const source = readFileSync(root + file, 'utf8')
  if (!source.includes('apus ')) return []
  return literalsIn(source, file.endsWith('.swift')).filter(({ text }) => !keyLabel.test(text)).flatMap(({ text, offset }) => {
    const before = source.slice(Math.max(0, offset - 60), offset)
    const isHelp = /(abstract:|discussion:|help:|ArgumentHelp\()\s*$/.test(before)
    if (/usage:\s*$/.test(before)) return []
    const withoutShell = text.replace(/\$\([^)]*\)/g, interpolation).replace(/ \\\n */g, ' ')
    return commandsIn(withoutShell).map(({ command, isQuoted }) => {
      // An interpolation that directly follows a word appends options.
      const known = command.replace(/ --VALUE.*|(?<=[A-Za-z])VALUE.*/, '')
      const isIncomplete = isHelp && isQuoted || known !== command || text === command && before.endsWith('[')
      return { command, arguments: argumentsOf(known), isIncomplete, isHelp, file, line: source.slice(0, offset).split('\n').length, text }
    })
  })
})

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(recommendedCommands()))
