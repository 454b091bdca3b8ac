import { codeOf } from '../../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../../base/host/feature.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { CallOptions } from '../../../../base/http/local-call.ts'
import { serve } from '../../../../base/http/serve.ts'
import { listPins } from '../../../../files/pins/index.ts'
import { listGlyphs } from '../../../../records/glyphs/index.ts'
import { findContent } from '../../../compute/search/index.ts'
import { rankGlyphs, type Session } from './rank.ts'
import { NO_GLYPHS, suggestGlyphs } from './routes.ts'

const MAX_HITS = 100
const MAX_SESSIONS = 1000
const INCOMPLETE = 'the search index is still being built, so ask again later for better suggestions'

/**
 * Everything is asked in the caller's name, so a suggestion reveals nothing that the caller may not read. Like a search,
 * it needs no quorum.
 */
export function create({ api }: NodeContext): RunningFeature {
  const search = async (query: string, options: CallOptions) =>
    query === ''
      ? undefined
      : (await api.call(findContent, { query, kind: ['glyph'], limit: MAX_HITS }, options)).document
  return {
    handlers: [
      serve(suggestGlyphs, async ({ params: { text, limit }, caller, signal }) => {
        const options = { caller, signal }
        const glyphs = await Array.fromAsync((await api.call(listGlyphs, { stale: true }, options)).rows)
        if (glyphs.length === 0) return { suggestions: [], notice: NO_GLYPHS }
        const [found, sessions] = await Promise.all([search(text.trim(), options), keptSessions(api, options)])
        const suggestions = rankGlyphs({ text, glyphs, hits: found?.hits ?? [], sessions }).slice(0, limit)
        return { suggestions, notice: found?.complete === false ? INCOMPLETE : (found?.notice ?? null) }
      }),
    ],
  }
}

/** A token that may not read pins and practice gets suggestions without the sessions. */
async function keptSessions(api: NodeContext['api'], options: CallOptions): Promise<Session[]> {
  try {
    const params = { metadata: { type: 'practice' }, local: true, stale: true, limit: MAX_SESSIONS }
    const { pins } = (await api.call(listPins, params, options)).document
    return pins.map(({ name, metadata }) => {
      const coherence = Number.parseFloat(metadata['coherence'] ?? '')
      return { glyph: name, coherence: coherence >= 0 && coherence <= 1 ? coherence : undefined }
    })
  } catch (error) {
    if (codeOf(error) === 'E_FORBIDDEN') return []
    throw error
  }
}
