import { expect } from 'chai'
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { referencePages } from '../tools/reference.ts'
import { inFull } from '../helpers/in-full.ts'

const ROOT = join(import.meta.dirname, '../..')
const PAGES = ['*.md', '.github/*.md', '{docs,node,consensus,protocols,wasm,bootstrap,test}/**/*.md']
const SOURCES = ['{node,consensus,protocols,wasm,bootstrap,test}/**/*.{ts,js,cjs,rs,toml}']
const OTHER_FILES = ['*.{json,yml}', '.ci/*', 'bootstrap/**/*']
/** Written by `npm run docs`, by builds, or handed out as they were. */
const MADE = /(^|\/)(node_modules|generated|fixtures|modules|target)\//

/** A page, then what is cited of it: `§4`, `§1–6`, `P7, P8` or `"A heading"`. */
const CITATION = /([\w./-]+\.md)\b((?:,? (?:§\d+(?:–\d+)?|P\d+|"[^"]+"))*)/g
const LINK = /\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g
const MANUAL_PAGE = /(?<![\w-])docs\/[a-z/-]+\.(?:md|png)/g
const CODE_PATH = /`((?:node|consensus|protocols|wasm|bootstrap|test)\/[\w./-]+)`/g

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const found = (patterns: string[]): string[] =>
  globSync(patterns, { cwd: ROOT }).filter((file) => !MADE.test(file) && statSync(join(ROOT, file)).isFile())

describe('documents', () => {
  const pages = found(PAGES)
  const sources = found(SOURCES)

  inFull.it('link to pages and sections that exist', () => {
    const broken = pages.flatMap((page) =>
      [...prose(page).matchAll(LINK)].flatMap(([link, path = '', anchor]) => {
        const target = path === '' ? page : relative(ROOT, join(ROOT, dirname(page), path))
        if (!existsSync(join(ROOT, target))) return [`${page}: ${link}: there is no ${target}`]
        const isThere = anchor === undefined || headings(target).map(anchorOf).includes(anchor)
        return isThere ? [] : [`${page}: ${link}: ${target} has no such heading`]
      }),
    )
    expect(broken.join('\n')).to.equal('')
  })

  it('are all listed in the index of the manual', () => {
    const listed = [...read('docs/README.md').matchAll(LINK)].map(([, path = '']) => join('docs', path))
    const unlisted = pages.filter((page) => page.startsWith('docs/') && !listed.includes(page))
    expect(unlisted).to.deep.equal(['docs/README.md'])
  })

  inFull.it('and comments name files and folders of the code that exist', () => {
    const texts = [...pages.map((page) => [page, prose(page)]), ...sources.map((file) => [file, comments(read(file))])]
    const missing = texts.flatMap(([file, text]) =>
      [...text!.matchAll(CODE_PATH)]
        .filter(([, path]) => !existsSync(join(ROOT, path!)))
        .map(([, path]) => `${file}: there is no ${path}`),
    )
    expect(missing.join('\n')).to.equal('')
  })

  inFull.it('are there, with the section, where a comment cites them', () => {
    const broken = sources.flatMap((file) =>
      [...comments(read(file)).matchAll(CITATION)].flatMap(([, page, parts]) => missingParts(file, page!, parts!)),
    )
    expect(broken.join('\n')).to.equal('')
  })

  inFull.it('exist wherever a message, a script or a package file names one', () => {
    const missing = [...sources, ...pages, ...found(OTHER_FILES)].flatMap((file) =>
      [...read(file).matchAll(MANUAL_PAGE)]
        .filter(([page]) => !existsSync(join(ROOT, page)))
        .map(([page]) => `${file}: there is no ${page}`),
    )
    expect(missing.join('\n')).to.equal('')
  })

  inFull.it('include a reference that matches the code (node test/tools/reference.ts writes it)', async () => {
    for (const [page, text] of Object.entries(await referencePages())) expect(read(page), page).to.equal(text)
  })

  it('give a reason for each dependency, and for no other (docs/internals/dependencies.md, "Libraries")', () => {
    const { dependencies, optionalDependencies, peerDependencies } = JSON.parse(read('package.json'))
    const [, table = ''] = /^## Libraries$(.*?)^## /ms.exec(read('docs/internals/dependencies.md')) ?? []
    const names = [...table.matchAll(/^\| (`.*?) \|/gm)].flatMap(([, cell]) => cell!.replaceAll('`', '').split(', '))
    const packages = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies })
    expect(packages.filter((name) => !names.includes(name)).join(), 'without a reason').to.equal('')
    expect(names.filter((name) => !packages.includes(name)).join(), 'no dependencies').to.equal('')
  })
})

/** A page without its examples. */
function prose(page: string): string {
  return read(page).replace(/^```.*?^```$/gms, '')
}

function headings(page: string): string[] {
  return [...prose(page).matchAll(/^#+ (.+)$/gm)].map(([, title]) => title!.replaceAll('`', ''))
}

/** Paragraphs that begin with their title, in bold. */
function leads(page: string): string[] {
  return [...prose(page).matchAll(/^\*\*(.+?)\.\*\*/gm)].map(([, title]) => title!)
}

/** As GitHub makes it. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replaceAll(' ', '-')
}

/** Comments of a source file, each on one line. */
function comments(source: string): string {
  const lines = source.split('\n').map((line) => /(?:^|\s)(?:\/\/[/!]?|\/\*\*?|\*(?=\s)|#(?=\s))(.*)/.exec(line)?.[1])
  return lines.map((line) => line?.trim() ?? '\n').join(' ')
}

/** @returns a line for the page, or each part of it, that is not there */
function missingParts(file: string, name: string, parts: string): string[] {
  const page = pageOf(file, name)
  if (page === undefined) return [`${file}: there is no ${name}`]
  return [...parts.matchAll(/§(\d+)(?:–(\d+))?|P(\d+)|"([^"]+)"/g)].flatMap(([part, from, to, property, title]) => {
    const numbered = (number: string | undefined) =>
      number === undefined || headings(page).some((heading) => heading.startsWith(`${number}. `))
    const isThere =
      property !== undefined
        ? read(page).includes(`\n| P${property} |`)
        : title !== undefined
          ? [...headings(page), ...leads(page)].includes(title)
          : numbered(from) && numbered(to)
    return isThere ? [] : [`${file}: ${page} has no ${part}`]
  })
}

/** Beside the file, in a folder above it, or in `docs/internals`. */
function pageOf(file: string, name: string): string | undefined {
  const places = [dirname(file)]
  while (places[0] !== '.') places.unshift(dirname(places[0]!))
  return [...places.toReversed(), 'docs/internals']
    .map((place) => join(place, name))
    .find((page) => existsSync(join(ROOT, page)))
}
