import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import { keyed } from 'lit/directives/keyed.js'
import { repeat } from 'lit/directives/repeat.js'
import { count } from '../../format.ts'
import { icon } from '../../icons.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, sentence, withCommands } from '../../room.ts'
import { locale, t } from '../../words.ts'
import { factsOf } from '../content/files.ts'
import { downloadOf, isData, isDirectory, type Entry } from '../content/listing.ts'
import { hrefOf, TOP } from '../content/places.ts'
import '../content/view.ts'
import { hrefOfSearch, searchOf } from '../search/hits.ts'
import { filtersOf, itemOf, summaryOf } from '../search/results.ts'
import { chamberAt, countHits, findInPalace, HALL, type Chamber, type Found, type PalaceItem } from './chamber.ts'
import './picture.ts'

/** The files of a private folder and the journal change without an event. */
const EVERY_MS = 10_000
const names = new Intl.Collator(locale, { numeric: true })

/** The content and the hits of a search as a place, with a list of the same things beside it. */
export default class PalaceRoom extends Room {
  #chamber!: Live<Chamber>
  #found: Live<Found | undefined> | undefined
  /** The last chamber stays in sight while the next one loads. */
  #shown: Chamber | undefined
  #pointed: string | undefined

  get #path(): string {
    return this.subpath.split('?')[0]!
  }

  override willUpdate(changed: PropertyValues<this>): void {
    if (changed.has('subpath')) this.#follow(changed.get('subpath'))
    this.#shown = this.#chamber.value ?? (this.#chamber.error === undefined ? this.#shown : undefined)
  }

  /** Each address has its own requests, so content that no node holds does not delay the next step. */
  #follow(before: string | undefined): void {
    const [path, search] = [this.#path, searchOf(this.subpath)]
    const end = (live: Live<unknown> | undefined) => {
      live?.hostDisconnected()
      if (live !== undefined) this.removeController(live)
    }
    const enter = async (signal: AbortSignal) => {
      const value = await chamberAt(path, search, signal)
      if (!value.isMeasured) chamber.refresh()
      return value
    }
    end(this.#chamber)
    const polling = /^\/(folder|time)/.test(path) ? { everyMs: EVERY_MS } : {}
    const chamber: Live<Chamber> = new Live(this, enter, { on: ['pin', 'folder'], restMs: 1000, ...polling })
    this.#chamber = chamber
    this.#pointed = undefined
    if (before !== undefined && hrefOfSearch(searchOf(before)) === hrefOfSearch(search)) return
    const look = async (signal: AbortSignal) => {
      const value = search.query.trim() === '' ? undefined : await findInPalace(search, signal)
      if (value?.complete === false) found.refresh()
      return value
    }
    end(this.#found)
    const found: Live<Found | undefined> = new Live(this, look, { on: ['pin', 'folder'], restMs: 3000 })
    this.#found = found
  }

  /** A search goes along from room to room. */
  #to(href: string): string {
    return href.startsWith(HALL) ? href + this.subpath.slice(this.#path.length) : href
  }

  override render(): TemplateResult {
    const [chamber, search, found] = [this.#shown, searchOf(this.subpath), this.#found?.value]
    const isSearch = search.query.trim() !== ''
    const hits = found && countHits(found)
    const way = chamber?.way ?? (this.#path === '' ? [] : [{ name: t('Palace'), href: HALL }])
    const crumbs = way.map(({ name, href }) => html`<a href=${this.#to(href)}><bdi>${name}</bdi></a>`)
    return html`<header class="head">
        <div>
          ${way.length === 0 ? nothing : html`<nav class="crumbs" aria-label=${t('Path')}>${crumbs}</nav>`}
          <h1><bdi>${chamber?.name ?? t('Palace')}</bdi></h1>
        </div>
        ${isSearch || this.#path === '/time' ? filtersOf(search, HALL + this.#path) : nothing}
      </header>
      ${this.#chamber.value === undefined ? missing(this.#chamber.error) : problem(this.#chamber.error)}
      ${
        chamber &&
        html`<div class="palace">
          <palace-picture
            .chamber=${chamber}
            .hits=${hits}
            .pointed=${this.#pointed}
            @pick=${({ detail }: CustomEvent<PalaceItem>) => (location.hash = this.#to(detail.href))}
          ></palace-picture>
          <div class="guide">
            ${chamber.chosen && this.#file(chamber.chosen)} ${isSearch ? this.#results(search.query, found) : nothing}
            ${this.#list(chamber, hits)}
          </div>
        </div>`
      }`
  }

  #file(file: Entry): TemplateResult {
    const isReadable = file.kind !== 'link' && (file.place.source === 'pin' || this.canChange)
    const { href, name } = downloadOf(file)
    const view = html`<content-view .entry=${file}></content-view>`
    return html`<section>
      <h2><bdi>${file.name}</bdi></h2>
      <p class="quiet">${factsOf(file)}</p>
      ${isReadable && !isData(file) ? keyed(`${href} ${file.size} ${file.time}`, view) : nothing}
      <div class="actions">
        ${isReadable ? html`<a class="button main" href=${href} download=${name}>${t('Download')}</a>` : nothing}
        <a class="button" href=${hrefOf(file.place)}>${t('Show in Content')}</a>
      </div>
    </section>`
  }

  #results(query: string, found: Found | undefined): TemplateResult {
    const error = this.#found?.error
    const none = found?.complete ? t('Nothing was found.') : t('Nothing was found so far.')
    return html`<section>
      <h2>${t('Results for “{0}”', query)}</h2>
      <p class="quiet" role="status">${found?.hits.length === 0 ? none : nothing} ${found && summaryOf(found)}</p>
      <p><a href=${HALL + this.#path}>${t('End the search')}</a></p>
      ${found === undefined ? missing(error) : problem(error)}
      <ol class="hits">
        ${found?.hits.map((hit) => itemOf(hit, this.#to(hit.href)))}
      </ol>
      ${found?.more ? html`<p><a href=${hrefOfSearch(searchOf(this.subpath))}>${t('Show more')}</a></p>` : nothing}
      ${found?.notice ? html`<p class="quiet">${withCommands(sentence(found.notice))}</p>` : nothing}
    </section>`
  }

  #list({ style, things, isAll, chosen }: Chamber, hits: Map<string, number> | undefined): TemplateResult {
    const rank = (thing: PalaceItem) => (thing.landmark === undefined ? Number(isDirectory(thing)) : -1)
    const sorted =
      style === 'corridor'
        ? things.toReversed()
        : things.toSorted((a, b) => rank(b) - rank(a) || names.compare(a.name, b.name))
    const row = (thing: PalaceItem) => {
      const { name, kind, href, trail, landmark } = thing
      const point = (at: string | undefined) => () => {
        this.#pointed = at
        this.requestUpdate()
      }
      return html`<li
        class="named"
        @pointerenter=${point(trail)}
        @focusin=${point(trail)}
        @pointerleave=${point(undefined)}
        @focusout=${point(undefined)}
      >
        ${icon(kind)}
        <div>
          <a href=${this.#to(href)} aria-current=${trail === chosen?.trail ? 'true' : nothing}><bdi>${name}</bdi></a>
          ${hits?.has(trail) ? html`<mark>${t('Hits: {0}', count(hits.get(trail)!))}</mark>` : nothing}
          ${landmark === undefined ? html`<p class="quiet">${factsOf(thing)}</p>` : nothing}
        </div>
      </li>`
    }
    const isNew = style === 'courtyard' && things.every(({ landmark }) => landmark !== undefined)
    return html`<section>
      <h2>${style === 'courtyard' ? t('In the courtyard') : t('In this room')}</h2>
      ${isNew ? html`<p><a href=${TOP}>${t('Add a folder or files, and they will stand here.')}</a></p>` : nothing}
      ${things.length === 0 ? html`<p class="quiet">${t('This room is empty.')}</p>` : nothing}
      ${things.length === 0 && this.#path === '/glyphs' ? html`<p><a href="#/practice">${t('Practise')}</a></p>` : nothing}
      <ul class="hits things">
        ${repeat(sorted, ({ trail }, at) => (style === 'corridor' ? at : trail), row)}
      </ul>
      ${isAll ? nothing : html`<p class="quiet">${t('These are the first {0}. Search to see others.', count(things.length))}</p>`}
    </section>`
  }
}

customElements.define('palace-room', PalaceRoom)
