import { CID } from 'multiformats/cid'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { followedLinks } from '../../files/content/index.ts'
import { MESH } from '../../base/host/audience.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import {
  PRIVATE_VERSION,
  readsOf,
  releaseFor,
  requireNoPrivateLink,
  waitForCopy,
  type PinDocument,
} from '../../files/pins/index.ts'
import { requireRight } from '../../base/host/member-limit.ts'
import type { Asker } from '../../base/http/caller.ts'
import { serve } from '../../base/http/serve.ts'
import { folded, wordsOf } from '../../base/text/words.ts'
import { blockOf, checkIsGlyph, glyphIn, guidanceIn, isSigned, signed } from './block.ts'
import { breathText } from './breath.ts'
import {
  addGlyph,
  addIncludedGlyphs,
  getGlyph,
  listGlyphs,
  type GlyphAudience,
  type GlyphDocument,
  type GlyphRow,
} from './routes.ts'
import { unknownIn, type Glyph, type GlyphDraft } from './schema.ts'

/** Marks a pin as a glyph. The pinset is indexed by this, so listing glyphs does not need to read them. */
const TYPE = { type: 'glyph' }
const PAGE = 1000
/** The number of glyphs that are read together. */
const READ_PAGE = 100
/** A search does not wait long for a glyph that nobody has. */
const READ_TIMEOUT_MS = 5000

/** The key by which the pinset is indexed. Lists show it, so it keeps its accents. */
const harmonyKey = (text: string): string => text.normalize('NFC').toLowerCase()

const isSharedIn = (pin: PinDocument | undefined): boolean =>
  pin?.metadata['type'] === TYPE.type && 'version' in pin.metadata

type Search = { text?: string; name?: string; harmony?: string; stale?: boolean }

export function create(node: NodeContext): RunningFeature {
  const glyphs = new Glyphs(node)
  return {
    handlers: [
      serve(listGlyphs, ({ params, asker }) => glyphs.find(params, asker)),
      serve(getGlyph, async ({ params: { path }, signal, asker }) => {
        const cid = await node.content.resolve(path, asker)
        return glyphs.document(cid, await glyphs.read(cid, signal))
      }),
      serve(addIncludedGlyphs, async (call) => ({
        added: await (await import('./included.ts')).addIncluded(node, glyphs, call.params.share, call.asker),
      })),
      serve(addGlyph, ({ params: { glyph, replaces, share }, asker }) => {
        if (replaces === undefined) return glyphs.add(glyph, share, asker)
        if (share === undefined) return glyphs.update(replaces, glyph, asker)
        throw new CodedError('E_PARAMETER', 'a new version has the audience of the version before', {
          hint: `leave out \`share\`, and change the audience with ${kairos('glyph share')}`,
        })
      }),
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
    return this.#node.content.fetching({ isImpatient: true })(cid, signal)
  }

  async add(draft: GlyphDraft, share: GlyphAudience | undefined, asker: Asker): Promise<GlyphDocument> {
    if (draft.signature !== undefined && !isSigned(draft))
      throw new CodedError('E_GLYPH_SIGNATURE', `${draft.name} was changed after its author had signed it`, {
        hint: `publish a new version with ${kairos('glyph update')}, or remove its author and signature to add it as your own`,
      })
    const glyph = isSigned(draft) ? draft : await this.#sign(draft, draft.version ?? 1)
    const before = await this.#node.operations.pins
      .get(`${(await blockOf(glyph)).cid}`, asker)
      .catch((error: unknown) => (codeOf(error) === 'E_PIN_UNKNOWN' ? undefined : Promise.reject(error)))
    const { membership } = this.#node
    const isShared = share === undefined ? isSharedIn(before) : share === 'mesh'
    // The pin of a limited node is that node's own claim, which has no say in who reads a glyph.
    if (share === 'mesh' || isShared !== isSharedIn(before))
      for (const right of ['glyph.write', 'pin.write'])
        requireRight(membership.limitOf(membership.self.peerId), [right])
    return this.#keep(glyph, isShared, asker.signal, async (cid) => {
      await this.#pin(cid, glyph, { others: before?.metadata ?? {}, isShared }, asker)
      const reason = await waitForCopy(this.#node.operations.pins, cid, asker.signal)
      if (reason === undefined) return
      throw new CodedError('E_TIMEOUT', `${glyph.name} is added, but no member holds it: ${reason}`, {
        hint: `keep this node running until ${kairos(`pin status ${cid}`)} shows a copy`,
      })
    })
  }

  /** Unpins the old glyph only when the new one is held, so an interrupted update can be repeated. */
  async update(path: string, draft: GlyphDraft, asker: Asker): Promise<GlyphDocument> {
    const { pins } = this.#node.operations
    const before = await pins.get(path, asker)
    const { version } = await this.read(CID.parse(before.cid), asker.signal)
    const glyph = isSigned(draft) ? draft : await this.#sign(draft, version + 1, before.cid)
    const isShared = isSharedIn(before)
    return this.#keep(glyph, isShared, asker.signal, async (cid) => {
      if (cid === before.cid)
        throw new CodedError('E_INVALID_INPUT', `${before.name} already has this content, so nothing changed`)
      // Only the glyph's claim moves. A pin that only the owner claims lists no claims.
      const which =
        before.claims?.some(({ kind }) => kind.endsWith('glyph')) === true ? { claim: 'glyph' as const } : {}
      await pins.update(before.cid, cid, { keep: true, ...which }, asker)
      await this.#pin(cid, glyph, { others: before.metadata, isShared }, asker)
      await releaseFor(pins, { from: before.cid, to: cid, ...which }, asker)
    })
  }

  async *find({ text = '', name = '', harmony, stale }: Search, asker: Asker): AsyncGenerator<GlyphRow> {
    const filter = { metadata: harmony === undefined ? TYPE : { harmony: harmonyKey(harmony), ...TYPE } }
    const words = wordsOf(text)
    const limit = words.length === 0 ? PAGE : READ_PAGE
    let after: string | undefined
    do {
      const { pins, next } = await readsOf(this.#node.operations.pins, stale).list(
        filter,
        { limit, ...(after !== undefined && { after }) },
        asker,
      )
      const named = pins.filter((pin) => folded(pin.name).includes(folded(name)))
      const late = anySignal([asker.signal, AbortSignal.timeout(READ_TIMEOUT_MS)])
      const rows = await Promise.all(named.map((pin) => this.#rowWith(words, pin, late)))
      asker.signal.throwIfAborted()
      yield* rows.filter((row) => row !== undefined)
      after = next ?? undefined
    } while (after !== undefined)
  }

  /** @returns undefined if the glyph lacks one of the words */
  async #rowWith(words: readonly string[], pin: PinDocument, signal: AbortSignal): Promise<GlyphRow | undefined> {
    const { symbol = '', harmony = '', breath = '', version = pin.metadata[PRIVATE_VERSION] ?? '' } = pin.metadata
    const texts = { cid: pin.cid, name: pin.name, symbol, harmony, breath, version }
    const row = { ...texts, isShared: isSharedIn(pin) }
    const isIn = (text: string): boolean => words.every((word) => text.includes(word))
    const shown = folded(Object.values(texts).join(' '))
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
  async #keep(
    glyph: Glyph,
    isShared: boolean,
    signal: AbortSignal,
    pin: (cid: string) => Promise<unknown>,
  ): Promise<GlyphDocument> {
    const { content } = this.#node
    const { cid, bytes } = await blockOf(glyph)
    const lease = content.local.hold()
    try {
      for (const file of glyph.media ?? []) await lease.add(CID.parse(file.cid))
      await content.put(cid, bytes, lease)
      // A glyph with links may name private content, so publishing it needs a confirmation.
      if (followedLinks(cid, bytes).length === 0) await content.built.add([cid])
      else if (isShared) await this.#checkLinks(cid, signal)
      await pin(cid.toString())
    } finally {
      lease.release()
    }
    return this.document(cid, glyph)
  }

  /** The mesh may read all that a glyph links to, and the file of a glyph can name any CID. */
  #checkLinks(root: CID, signal: AbortSignal): Promise<void> {
    const hint = (link: CID): string =>
      `if the mesh may read the linked content, run ${kairos(`pin add ${link} --share mesh`)} first`
    return requireNoPrivateLink(this.#node, { root, audience: MESH, hint }, signal)
  }

  #pin(
    cid: string,
    glyph: Glyph,
    { others, isShared }: { others: Record<string, string>; isShared: boolean },
    asker: Asker,
  ): Promise<PinDocument> {
    const { name, symbol, harmony, breath, version } = glyph
    const {
      symbol: _symbol,
      harmony: _harmony,
      breath: _breath,
      version: _version,
      [PRIVATE_VERSION]: _private,
      ...kept
    } = others
    const metadata = {
      ...kept,
      ...TYPE,
      [isShared ? 'version' : PRIVATE_VERSION]: String(version),
      ...(symbol !== undefined && { symbol }),
      ...(harmony !== undefined && { harmony: harmonyKey(harmony) }),
      ...(breath !== undefined && { breath: breathText(breath) }),
    }
    return this.#node.operations.pins.add(cid, { name, metadata }, asker)
  }
}
