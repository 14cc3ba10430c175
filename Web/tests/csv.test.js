import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { test } from 'node:test'
import { csvFileName, csvText } from '../state/csv.js'

/** Reads a file as a spreadsheet does: quotes count only at the start of a cell. */
function parse(text, separator) {
  const rows = [[]]
  let [cell, isQuoted, isStart] = ['', false, true]
  for (let index = 1; index < text.length; index++) {
    const character = text[index]
    if (isQuoted && character === '"' && text[index + 1] === '"') cell += text[index++]
    else if (character === '"' && (isQuoted || isStart)) isQuoted = !isQuoted
    else if (!isQuoted && [separator, '\r', '\n'].includes(character)) {
      rows.at(-1).push(cell)
      if (character === '\r' && text[index + 1] === '\n') index++
      if (character !== separator) rows.push([])
      ;[cell, isStart] = ['', true]
      continue
    } else cell += character
    isStart = false
  }
  if (cell) rows.at(-1).push(cell)
  return rows.filter(row => row.length)
}

/** The Lehmer generator of Park and Miller. */
const generator = seed => limit => (seed = seed * 48271 % 2147483647) % limit

test('A file has a byte order mark, a header and unformatted values', () => {
  const records = [
    { Name: 'Büro "1", Süd', Bytes: 2 ** 40, Change: -1.5, On: true, Tags: ['a', 'b'], At: new Date(0) },
    { Name: '', Bytes: NaN, On: null, Note: '=1+1' },
  ]
  assert.equal(csvText(records), '\uFEFF"Name","Bytes","Change","On","Tags","At","Note"\r\n'
    + '"Büro ""1"", Süd",1099511627776,-1.5,true,"a, b",1970-01-01T00:00:00.000Z,\r\n,,,,,,"\'=1+1"\r\n')
})

test('No cell becomes a formula with any separator, and only apostrophes are added', () => {
  const pieces = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '"', ',', ';', '\t', '\r', '\n', '\r\n', ' ', '\u00A0', '\0', 'A1', 'ü', '😀', 'cmd|']
  for (let seed = 1; seed <= 3000; seed++) {
    const random = generator(seed * 7919)
    const text = () => Array.from({ length: random(6) }, () => pieces[random(pieces.length)]).join('')
    const titles = [`${text()}a`, `${text()}b`, `${text()}c`]
    const rows = Array.from({ length: 1 + random(3) }, () => [text(), text(), [text(), text()]])
    const file = csvText(rows.map(row => Object.fromEntries(titles.map((title, index) => [title, row[index]]))))
    for (const separator of [',', ';', '\t']) {
      for (const cell of parse(file, separator).flat()) assert.doesNotMatch(cell, /^[\s\0]*[=+\-@＝＋－＠]/, `seed ${seed}: ${JSON.stringify(file)}`)
    }
    const expected = [titles, ...rows.map(([a, b, list]) => [a, b, list.join(', ')])]
    assert.deepEqual(parse(file, ',').map(row => row.map(cell => cell.replaceAll("'", ''))), expected, `seed ${seed}`)
  }
})

test('Ordinary text is unchanged', () => {
  const values = ['web-1', 'anna@example.com', '2027-01-10T13:00:00Z', 'in accept tcp port 1-2; a+b=c']
  assert.deepEqual(parse(csvText(values.map(Name => ({ Name }))), ',').flat(), ['Name', ...values])
})

test('A file name has the cluster, the list and the local date', () => {
  assert.equal(csvFileName('prod', 'snapshots of ../WIN 11', new Date(2027, 0, 10, 23, 59)), 'prod-snapshots-of-win-11-2027-01-10.csv')
  assert.equal(csvFileName(undefined, 'VMs', new Date(2027, 0, 10)), 'vms-2027-01-10.csv')
})

test('Every page that has a list can export it', () => {
  const views = new URL('../views/', import.meta.url)
  // The protection of one VM is a set of properties, not a list.
  const exempt = ['protection.js']
  const lacking = readdirSync(views).filter(name => {
    const source = readFileSync(new URL(name, views), 'utf8')
    return (source.match(/h\('table|h\(\w*Grid\b/g)?.length ?? 0) > (source.match(/exportButton\(/g)?.length ?? 0)
  })
  assert.deepEqual(lacking, exempt)
})
