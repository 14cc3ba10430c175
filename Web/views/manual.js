import { useTitle } from '../frame/page.js'
import { toggleTheme } from '../frame/settings.js'
import { h, memo, useLayoutEffect } from '../parts/element.js'
import { anchorsOf, Markdown, plainText, sectionID } from '../parts/markdown.js'
import { Icon } from '../parts/sign.js'
import { pageOf, useAddress } from '../state/address.js'
import { manualAddress, manualIndex, useManualPage } from '../state/manual.js'

const Article = memo(Markdown)

/** The manual. It has its own frame, because it needs neither a session nor a cluster. */
export function Manual() {
  const { parts, query } = useAddress()
  const page = parts.slice(1).join('/') || manualIndex
  const section = query.get('section')
  const { answer: tokens, problem } = useManualPage(page)
  const headings = [...anchorsOf(tokens ?? [])]
  const sections = headings.filter(([heading]) => heading.depth === 2)
  useTitle(headings.length ? plainText(headings[0][0]) : 'Manual')
  useLayoutEffect(() => {
    const heading = section && document.getElementById(sectionID(section))
    if (heading) heading.scrollIntoView()
    else document.getElementById('page')?.scrollTo(0, 0)
    ;(heading || document.getElementById('page'))?.focus({ preventScroll: true })
  }, [tokens, section])
  return h('div.manual',
    h('header.top',
      h('a.brand', { href: manualAddress(manualIndex) }, h('svg', { 'aria-hidden': true }, h('use', { href: '#apus' })), h('span', 'Apus manual')),
      h('div.tools',
        h('a.tool', { href: pageOf() }, 'Web console'),
        h('button.tool', { onClick: toggleTheme, 'aria-label': 'Toggle dark mode' }, h(Icon, { name: 'theme' })))),
    h(Contents, { page }),
    h('main.page', { id: 'page', tabIndex: -1 },
      tokens ? h('article', h(Article, { key: page, tokens, page }))
        : problem ? h('div.message', h('h1', 'The page cannot be shown'), h('p', { role: 'alert' }, problem),
          h('p.after', h('a.button', { href: manualAddress(manualIndex) }, 'Contents')))
        : h('p.quiet', 'Loading…')),
    sections.length > 1 && h('nav.manual-links.sections', { 'aria-label': 'On this page' },
      h('h2', 'On this page'),
      sections.map(([heading, anchor]) =>
        h('a', { key: anchor, href: manualAddress(`#${anchor}`, page), 'aria-current': anchor === section }, plainText(heading)))))
}

/**
 * The groups of the index page, with the first link of each list item.
 * @param {{ page: string }} props
 */
function Contents({ page }) {
  const { answer: tokens = [] } = useManualPage(manualIndex)
  /** @param {MarkdownToken} item */
  const entry = item => {
    const link = item.tokens?.[0].tokens?.find(token => token.type === 'link')
    return link && h('a', { key: link.href, href: manualAddress(link.href), 'aria-current': link.href === page && 'page' }, plainText(link))
  }
  return h('nav.manual-links', { 'aria-label': 'Contents' }, ...tokens.map(token =>
    token.type === 'list' ? token.items.map(entry) : token.depth === 2 && h('h2', plainText(token))))
}
