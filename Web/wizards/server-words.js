import { h, together, useState } from '../parts/element.js'

/**
 * Nodes that belong to no cluster are named by the word that each of them makes.
 * @param {{ words: string[], setWords: (words: string[]) => void, most?: number }} props
 */
export function ServerWords({ words, setWords, most = Infinity }) {
  const [text, setText] = useState('')
  const word = text.trim()
  const problem = words.includes(word) ? 'This join token was already added.'
    : word && !/^apus1\S+$/i.test(word) ? 'Invalid join token. Join tokens start with "apus1".' : ''
  /** @param {SubmitEvent} event */
  const add = event => {
    event.preventDefault()
    if (!word || problem) return
    setWords([...words, word])
    setText('')
  }
  return together(
    h('p.quiet', 'Run ', h('code', 'apus node token'), ' on the node and enter the join token that it prints.'),
    words.length > 0 && h('table.is-small', h('tbody', words.map(word => h('tr', { key: word },
      h('th', { scope: 'row' }, h('code', `${word.slice(0, 24)}…`)),
      h('td.number', h('button.button.is-slim', { onClick: () => setWords(words.filter(other => other !== word)) }, 'Remove')))))),
    words.length < most && h('form.row', { onSubmit: add },
      h('input.input', {
        value: text, placeholder: 'apus1…', 'aria-label': 'Join token', 'aria-invalid': Boolean(problem), size: 40,
        onChange: event => setText(event.target.value),
      }),
      h('button.button', { disabled: !word || Boolean(problem) }, 'Add'),
      problem && h('span.bad', { role: 'alert' }, problem)))
}
