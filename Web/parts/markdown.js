import { manualAddress } from '../state/manual.js'
import { h, together } from './element.js'

/** @type {Record<string, string>} */
const entities = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" }

/**
 * The lexer escapes text for HTML, which elements do not need.
 * @param {string} text
 */
const unescaped = text => text.replace(/&(amp|lt|gt|quot|#39);/g, (_, name) => entities[name])

/** @param {MarkdownToken} token @returns {string} */
export const plainText = token => token.tokens?.map(plainText).join('') ?? unescaped(token.text)

/**
 * The headings of a page, with the anchors that GitHub gives them. A repeated heading gets the suffix -1, -2 and so on.
 * @param {MarkdownToken[]} tokens
 * @returns {Map<MarkdownToken, string>}
 */
export function anchorsOf(tokens) {
  /** @type {Map<string, number>} */
  const counts = new Map()
  return new Map(tokens.filter(token => token.type === 'heading').map(token => {
    const name = plainText(token).toLowerCase().replace(/[^\w -]/g, '').replaceAll(' ', '-')
    const count = counts.get(name) ?? 0
    counts.set(name, count + 1)
    return [token, count ? `${name}-${count}` : name]
  }))
}

/**
 * The ID of a heading. The prefix separates it from the IDs of the console.
 * @param {string} anchor
 */
export const sectionID = anchor => `section-${anchor}`

/**
 * Creates the elements for a page of the manual. HTML in the page is shown as text, and comments are omitted.
 * @param {{ tokens: MarkdownToken[], page: string }} props
 */
export function Markdown({ tokens, page }) {
  const anchors = anchorsOf(tokens)
  /** @param {MarkdownToken[]} [tokens] @returns {ReactNode[]} */
  const all = (tokens = []) => tokens.map(one)
  /** @param {MarkdownToken} token @returns {ReactNode} */
  function one(token) {
    const { type, text, tokens, href } = token
    switch (type) {
      case 'space': return null
      case 'text': case 'escape': return tokens ? together(...all(tokens)) : unescaped(text)
      case 'paragraph': return h('p', ...all(tokens))
      case 'strong': case 'em': case 'del': case 'blockquote': return h(type, ...all(tokens))
      case 'br': case 'hr': return h(type)
      case 'codespan': return h('code', unescaped(text))
      case 'code': return h('pre', { tabIndex: 0 }, h('code', text))
      case 'heading': {
        const anchor = anchors.get(token)
        return h(`h${token.depth}`, { id: anchor && sectionID(anchor), tabIndex: -1 },
          anchor ? h('a', { href: manualAddress(`#${anchor}`, page) }, plainText(token)) : plainText(token))
      }
      case 'list': return h(token.ordered ? 'ol' : 'ul', { start: token.start || undefined }, ...all(token.items))
      case 'list_item': return h('li', ...all(tokens))
      case 'table': {
        /** @param {string} tag @param {MarkdownToken[]} cells */
        const row = (tag, cells) => h('tr', ...cells.map((cell, index) =>
          h(cell.text ? tag : 'td', { className: token.align[index] === 'right' && 'number' }, ...all(cell.tokens))))
        return h('div.wide', { tabIndex: 0 },
          h('table', h('thead', row('th', token.header)), h('tbody', ...token.rows.map(cells => row('td', cells)))))
      }
      case 'link': {
        const address = manualAddress(href, page)
        return h('a', { href: address, ...!address?.startsWith('#') && { target: '_blank', rel: 'noreferrer' } }, ...all(tokens))
      }
      case 'image': return h('img', { src: manualAddress(href, page), alt: unescaped(text) })
      default: return token.raw.startsWith('<!--') ? null : token.raw
    }
  }
  return together(...all(tokens))
}
