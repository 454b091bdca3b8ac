import { readdirSync, readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { BROWSERS, TARGET } from '../../../../../bootstrap/build/browsers.js'
import { inFull } from '../../../../helpers/in-full.ts'

const read = (path: string) => readFileSync(new URL(`../../../../../${path}`, import.meta.url), 'utf8')
const [listedFor, ...newer] = read('test/fixtures/newer-features.txt').trim().split('\n')
const built = (ending: string) =>
  ['dist/page/', 'dist/phone/']
    .flatMap((folder) => readdirSync(new URL(`../../../../../${folder}`, import.meta.url)).map((name) => folder + name))
    .filter((path) => path.endsWith(ending))
    .map(read)
    .join('\n')

/** polyfills.ts adds these. */
const SUPPLIED = `AbortSignal.any Map.groupBy Object.groupBy Promise.withResolvers URL.canParse URL.parse
  #difference #drop #take #toArray`
/** The page or a library has a method of its own with each of these names. */
const NAMESAKES = `#adopt #alpha #bytes #changed #check #configure #destroy #dispose #div #draw #entry #equals #forget #format #getInfo
  #handle #mul #range #retry #setPriority #setViewport #union #use`
/** These are used only where the browser has them, or the oldest browsers have as much of them as the page needs. */
const OPTIONAL = `AbortSignal.timeout Error.captureStackTrace #clipControlEXT #createHTML #createPolicy #createScriptURL #fromHex #multiDrawArraysWEBGL
  #multiDrawElementsWEBGL #requestDevice #toHex css:accent-color css:paint-order css:text-wrap css:user-select`

describe('the built pages', () => {
  inFull.it('use nothing that one of the oldest supported browsers lacks', () => {
    const [scripts, styles] = [built('.js'), built('.css')]
    const found = (text: string, pattern: RegExp, before = '') =>
      [...text.matchAll(pattern)].map(([, one]) => before + one)
    const used = new Set([
      ...found(scripts, /\b([A-Z]\w+\.\w+)/g),
      ...found(scripts, /(?<![\w$.])([A-Za-z]\w{4,})[.(]/g),
      ...found(scripts, /\.(\w+)\(/g, '#'),
      ...found(styles, /[{;]([a-z-]+):/g, 'css:'),
      ...found(styles, /([a-z-]+\()/g, 'css:'),
      ...found(styles, /:([a-z-]+)(?=[^;{}]*\{)/g, 'css::'),
    ])
    const known = `${SUPPLIED} ${NAMESAKES} ${OPTIONAL}`.split(/\s+/)
    const names = newer.map((name) => name.replace(/^\w+#/, '#'))
    expect(listedFor).to.equal(TARGET.join(' '))
    expect([...new Set(names)].filter((name) => used.has(name) && !known.includes(name))).to.eql([])
  })

  it('are described by the manual with those versions', () => {
    const { safari, chrome, firefox } = BROWSERS
    expect(read('docs/extras/page.md')).to.include(`Safari and iOS ${safari}, Chrome ${chrome} and Firefox ${firefox}`)
  })

  it('give an older browser helpers that answer as the real ones do', () => {
    const remove = `const base = Object.getPrototypeOf(Object.getPrototypeOf([].keys()))
      for (const name of Object.getOwnPropertyNames(base)) delete base[name]
      delete Map.groupBy, delete Object.groupBy, delete Set.prototype.difference;`
    const work = `;const from = () => [3, 0, 4, 1].values(), odd = (n) => n % 2
      JSON.stringify([from().map((n, at) => n * at).filter(odd).toArray(), [...from().drop(1).take(2)], [...from().take(0)],
        [...from().flatMap((n) => [n, n])], from().reduce((a, b) => a + b), from().find((n) => !n), from().some((n) => !n),
        from().every(odd), [...Map.groupBy(from(), odd)], Object.groupBy(from(), odd), [...new Set(from()).difference(new Set([0]))]])`
    const names = 'structuredClone BroadcastChannel HTMLDialogElement OffscreenCanvas URL'.split(' ')
    const browser = { ...Object.fromEntries(names.map((name) => [name, {}])), AbortSignal, ReadableStream }
    const older = runInNewContext(remove + read('dist/phone/older.js') + work, {
      ...browser,
      CSS: { supports: Boolean },
    })
    expect(older).to.equal(runInNewContext(work))
  })
})
