import { CID } from 'multiformats/cid'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { followedLinks } from '../../files/content/index.ts'
import { MESH } from '../../base/host/audience.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { readsOf, releaseFor, requireNoPrivateLink, waitForCopy, type PinDocument } from '../../files/pins/index.ts'
import { serve } from '../../base/http/serve.ts'
import { blockOf, checkIsGlyph, glyphIn, guidanceIn, isSigned, signed } from './block.ts'
import { breathText } from './breath.ts'
import { addGlyph, addIncludedGlyphs, getGlyph, listGlyphs, type GlyphDocument, type GlyphRow } from './routes.ts'
import { unknownIn, type Glyph, type GlyphDraft } from './schema.ts'
import { folded, harmonyKey, wordsOf } from './words.ts'

/** Marks a pin as a glyph. The pinset is indexed by this, so listing glyphs does not need to read them. */
const TYPE = { type: 'glyph' }
const PAGE = 1000
/** The number of glyphs that are read together. */
const READ_PAGE = 100
/** A search does not wait long for a glyph that nobody has. */
const READ_TIMEOUT_MS = 5000

type Search = { text?: string; name?: string; harmony?: string; stale?: boolean }

export function create(node: NodeContext): RunningFeature {
  const glyphs = new Glyphs(node)
  return {
    handlers: [
      serve(listGlyphs, ({ params, signal }) => glyphs.find(params, signal)),
      serve(getGlyph, async ({ params: { path }, signal }) => {
        const cid = await node.content.resolve(path, signal)
        return glyphs.document(cid, await glyphs.read(cid, signal))
      }),
      serve(addIncludedGlyphs, async (call) => ({
        added: await (await import('./included.ts')).addIncluded(node, glyphs, call.signal),
      })),
      serve(addGlyph, ({ params: { glyph, replaces }, signal }) =>
        replaces === undefined ? glyphs.add(glyph, signal) : glyphs.update(replaces, glyph, signal),
      ),
    ],
  }
}

export class Glyphs {
  readonly #node: NodeContext

  constructor(node: NodeContext) {
    this.#node = node
  }

  document(cid: CID, glyph: Glyph): GlyphDocument {
    const { membership } = this.#node
    const known = glyph.author === membership.self.peerId ? membership.self : membership.member(glyph.author)
    return { cid: cid.toString(), authorName: known?.name ?? null, unknown: unknownIn(glyph), glyph }
  }

  /** @throws {CodedError} E_GLYPH_INVALID, E_GLYPH_SIGNATURE, and what fetching throws */
  async read(cid: CID, signal: AbortSignal): Promise<Glyph> {
    return glyphIn(await this.#block(cid, signal))
  }

  #block(cid: CID, signal: AbortSignal): Promise<Uint8Array> {
    checkIsGlyph(cid)
    return this.#node.content.fetching()(cid, signal)
  }

  async add(draft: GlyphDraft, signal: AbortSignal): Promise<GlyphDocument> {
    if (draft.signature !== undefined && !isSigned(draft))
      throw new CodedError('E_GLYPH_SIGNATURE', `${draft.name} was changed after its author had signed it`, {
        hint: 'publish a new version with `kairos glyph update`, or remove its author and signature to add it as your own',
      })
    const glyph = isSigned(draft) ? draft : await this.#sign(draft, draft.version ?? 1)
    return this.#keep(glyph, signal, async (cid) => {
      await this.#pin(cid, glyph, {}, signal)
      const reason = await waitForCopy(this.#node.operations.pins, cid, signal)
      if (reason === undefined) return
      throw new CodedError('E_TIMEOUT', `${glyph.name} is added, but no member holds it: ${reason}`, {
        hint: `keep this node running until \`kairos pin status ${cid}\` shows a copy`,
      })
    })
  }

  /** Unpins the old glyph only when the new one is held, so an interrupted update can be repeated. */
  async update(path: string, draft: GlyphDraft, signal: AbortSignal): Promise<GlyphDocument> {
    const { pins } = this.#node.operations
    const before = await pins.get(path, signal)
    const { version } = await this.read(CID.parse(before.cid), signal)
    const glyph = isSigned(draft) ? draft : await this.#sign(draft, version + 1, before.cid)
    return this.#keep(glyph, signal, async (cid) => {
      if (cid === before.cid)
        throw new CodedError('E_INVALID_INPUT', `${before.name} already has this content, so nothing changed`)
      // Only the glyph's claim moves. A pin that only the owner claims lists no claims.
      const which = before.claims?.some(({ kind }) => kind === 'glyph') === true ? { claim: 'glyph' as const } : {}
      await pins.update(before.cid, cid, { keep: true, ...which }, signal)
      await this.#pin(cid, glyph, before.metadata, signal)
      await releaseFor(pins, { from: before.cid, to: cid, ...which }, signal)
    })
  }

  async *find({ text = '', name = '', harmony, stale }: Search, signal: AbortSignal): AsyncGenerator<GlyphRow> {
    const filter = { metadata: harmony === undefined ? TYPE : { harmony: harmonyKey(harmony), ...TYPE } }
    const words = wordsOf(text)
    const limit = words.length === 0 ? PAGE : READ_PAGE
    let after: string | undefined
    do {
      const { pins, next } = await readsOf(this.#node.operations.pins, stale).list(
        filter,
        { limit, ...(after !== undefined && { after }) },
        signal,
      )
      const named = pins.filter((pin) => folded(pin.name).includes(folded(name)))
      const late = anySignal([signal, AbortSignal.timeout(READ_TIMEOUT_MS)])
      const rows = await Promise.all(named.map((pin) => this.#rowWith(words, pin, late)))
      signal.throwIfAborted()
      yield* rows.filter((row) => row !== undefined)
      after = next ?? undefined
    } while (after !== undefined)
  }

  /** @returns undefined if the glyph lacks one of the words */
  async #rowWith(words: readonly string[], pin: PinDocument, signal: AbortSignal): Promise<GlyphRow | undefined> {
    const { symbol = '', harmony = '', breath = '', version = '' } = pin.metadata
    const row = { cid: pin.cid, name: pin.name, symbol, harmony, breath, version }
    const isIn = (text: string): boolean => words.every((word) => text.includes(word))
    const shown = folded(Object.values(row).join(' '))
    if (isIn(shown)) return row
    try {
      const guidance = guidanceIn(await this.#block(CID.parse(pin.cid), signal))
      return isIn(`${shown} ${folded(guidance)}`) ? row : undefined
    } catch (error) {
      return { ...row, unread: messageOf(error) }
    }
  }

  #sign(draft: GlyphDraft, version: number, previous?: string): Promise<Glyph> {
    return signed(draft, this.#node.privateKey, { version, ...(previous !== undefined && { previous }) })
  }

  /** Protects the glyph's block and its media, which may have just been added, until the glyph is pinned. */
  async #keep(glyph: Glyph, signal: AbortSignal, pin: (cid: string) => Promise<unknown>): Promise<GlyphDocument> {
    const { content } = this.#node
    const { cid, bytes } = await blockOf(glyph)
    const lease = content.local.hold()
    try {
      for (const file of glyph.media ?? []) await lease.add(CID.parse(file.cid))
      await content.put(cid, bytes, lease)
      // A glyph with links may name private content, so publishing it needs a confirmation.
      if (followedLinks(cid, bytes).length === 0) await content.built.add([cid])
      else await this.#checkLinks(cid, signal)
      await pin(cid.toString())
    } finally {
      lease.release()
    }
    return this.document(cid, glyph)
  }

  /** The mesh may read all that a glyph links to, and the file of a glyph can name any CID. */
  #checkLinks(root: CID, signal: AbortSignal): Promise<void> {
    const hint = (link: CID): string =>
      `if the mesh may read the linked content, run \`kairos pin add ${link} --share mesh\` first`
    return requireNoPrivateLink(this.#node, { root, audience: MESH, hint }, signal)
  }

  #pin(cid: string, glyph: Glyph, others: Record<string, string>, signal: AbortSignal): Promise<PinDocument> {
    const { name, symbol, harmony, breath, version } = glyph
    const { symbol: _symbol, harmony: _harmony, breath: _breath, ...kept } = others
    const metadata = {
      ...kept,
      ...TYPE,
      version: String(version),
      ...(symbol !== undefined && { symbol }),
      ...(harmony !== undefined && { harmony: harmonyKey(harmony) }),
      ...(breath !== undefined && { breath: breathText(breath) }),
    }
    return this.#node.operations.pins.add(cid, { name, metadata }, signal)
  }
}
