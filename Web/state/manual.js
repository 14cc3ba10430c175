import { useEffect, useState } from '../parts/element.js'

/** The page that lists all other pages. */
export const manualIndex = 'README.md'

/**
 * The address of a link's target. A page opens in the console, and other files come directly from the node.
 * @param {string} target such as "../backups.md#restore-files", or a URL
 * @param {string} [page] the page that has the link
 * @returns {string | undefined} undefined for a URL that is not HTTP or HTTPS
 */
export function manualAddress(target, page = manualIndex) {
  if (/^https?:\/\//.test(target)) return target
  const { protocol, pathname, hash } = new URL(target, `file:///${page}`)
  if (protocol !== 'file:') return undefined
  return pathname.endsWith('.md') ? `#/manual${pathname}${hash && `?section=${hash.slice(1)}`}` : `/manual${pathname}`
}

/** @type {Promise<typeof marked> | undefined} */
let parser

/** Loads the Markdown parser, which only the manual needs. */
const loadParser = () => parser ??= new Promise((resolve, reject) => document.head.append(Object.assign(document.createElement('script'), {
  src: '/lib/marked.js', onload: () => resolve(marked),
  onerror: () => reject(new Error('The Markdown library did not load. Install the package libjs-marked on the node, and restart apusd.')),
})))

/** @param {string} page */
async function readPage(page) {
  const timeout = new AbortController()
  setTimeout(() => timeout.abort(), 30_000)
  const response = await fetch(`/manual/${page.split('/').map(encodeURIComponent).join('/')}`, { signal: timeout.signal })
    .catch(() => { throw new Error('The node did not respond. Reload the page to try again.') })
  if (response.status === 404) throw new Error(`The manual on this node has no page "${page}".`)
  if (!response.ok) throw new Error(`The node responded with HTTP status ${response.status}. Reload the page to try again.`)
  return (await loadParser()).lexer(await response.text())
}

/**
 * Loads and parses a page of the manual.
 * @param {string} page
 * @returns {Answer<MarkdownToken[]>}
 */
export function useManualPage(page) {
  const [state, setState] = useState(/** @type {Answer<MarkdownToken[]> & { page?: string }} */ ({}))
  useEffect(() => {
    let isCurrent = true
    readPage(page).then(answer => ({ answer }), error => ({ problem: error.message }))
      .then(result => isCurrent && setState({ ...result, page }))
    return () => { isCurrent = false }
  }, [page])
  return state.page === page ? state : {}
}
