import { h, together, useEffect, useRef, useState } from '../parts/element.js'
import { linked } from '../parts/message.js'
import { nodeOfToken } from '../state/setup.js'

/**
 * Nodes that belong to no cluster are named by the word that each of them makes.
 * @param {{ words: string[], setWords: (words: string[]) => void, most?: number }} props
 */
export function ServerWords({ words, setWords, most = Infinity }) {
  const [text, setText] = useState('')
  // A valid token in the field is already in `words`, so the user can continue without selecting Add.
  const [pending, setPending] = useState('')
  const input = useRef(/** @type {HTMLInputElement | null} */ (null))
  const added = words.filter(token => token !== pending)
  const problemOf = (/** @type {string} */ token) => added.includes(token) ? 'This join token was already added.'
    : token && !/^apus1\S+$/i.test(token) ? 'Invalid join token. Join tokens start with "apus1".' : ''
  const problem = problemOf(text.trim())
  useEffect(() => { input.current?.setCustomValidity(problem) }, [problem])
  /** @param {string} text */
  const edit = text => {
    const token = problemOf(text.trim()) ? '' : text.trim()
    setText(text)
    setPending(token)
    setWords(token ? [...added, token] : added)
  }
  /** @param {SubmitEvent} event */
  const add = event => {
    event.preventDefault()
    setPending('')
    setText('')
  }
  /** @param {string} token */
  const remove = token => {
    if (token === text.trim()) setText('')
    setWords(words.filter(other => other !== token))
  }
  return together(
    h('p.quiet', 'Open the web console of the other host, select ', h('b', 'Join cluster'), ', and copy its join token.'),
    added.length > 0 && h('table.is-small', h('tbody', added.map(word => h('tr', { key: word },
      h('th', { scope: 'row' }, nodeOfToken(word) ?? h('code', `${word.slice(0, 24)}…`)),
      h('td.number', h('button.button.is-slim', { onClick: () => remove(word) }, 'Remove')))))),
    added.length < most && h('form.row', { onSubmit: add },
      h('input.input.join-token', {
        value: text, placeholder: 'apus1…', 'aria-label': 'Join token', 'aria-invalid': Boolean(problem), size: 40,
        ref: input, onChange: event => edit(event.target.value),
      }),
      h('button.button', { disabled: !pending }, 'Add'),
      pending && h('span', nodeOfToken(pending)),
      problem && h('span.bad', { role: 'alert' }, linked(problem))))
}
