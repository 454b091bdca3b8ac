import type { createSpeech, listModels, showModel } from '../../../../../compute/models/routes.ts'
import { ApiError, get, send } from '../../api.ts'
import { keep, recall } from '../../kept.ts'
import { locale, t } from '../../words.ts'
import { cueWords, languageOf } from './breath.ts'

const PULL = 'kairos model pull rhasspy/piper-voices --file en_US-ljspeech-medium --name voice'
const KEPT = `cues ${locale}`
/** Piper's files are named like `de_DE-thorsten-medium.onnx`. */
const LANGUAGE = /(?:^|\/)([a-z]{2,3})_[A-Z]{2}-[^/]*\.onnx$/m
const LIST_MS = 3000

interface NodeVoice {
  name: string
  cid: string
  language: string
}

/** A voice of the cell with its four cues, each a WAV file in base64. */
export interface Clips extends NodeVoice {
  cues: string[]
}

/** Renders the cues once for each voice. The browser keeps them, and uses them whenever the node cannot help. */
export async function loadClips(): Promise<Clips> {
  const before = recall<Clips>(KEPT)?.value
  try {
    const voice = await voiceFor(locale, before && AbortSignal.timeout(LIST_MS))
    if (voice.cid === before?.cid) return { ...before, ...voice }
    const render = async (words: string) => base64Of(await speech(voice.name, `${words}.`))
    const clips = { ...voice, cues: await Promise.all(cueWords(voice.language).map(render)) }
    keep(KEPT, clips)
    return clips
  } catch (error) {
    if (before === undefined) throw error
    return before
  }
}

/** Prefers a voice of this language, then an English one, and among equals the one called `voice`. */
export async function voiceFor(language: string, signal?: AbortSignal): Promise<NodeVoice> {
  const { models } = await get<typeof listModels>('/api/v1/models/ls', {}, signal)
  const describe = async ({ name }: { name: string }): Promise<NodeVoice> => {
    const { cid, manifest } = await get<typeof showModel>('/api/v1/models/show', { name }, signal)
    return { name, cid, language: LANGUAGE.exec(Object.keys(manifest.files).join('\n'))?.[1] ?? 'en' }
  }
  const voices = await Promise.all(models.filter(({ task }) => task === 'text-to-speech').map(describe))
  const rank = (one: NodeVoice): number =>
    4 * Number(one.language === languageOf(language)) + 2 * Number(one.language === 'en') + Number(one.name === 'voice')
  const [best] = voices.toSorted((a, b) => rank(b) - rank(a))
  if (best !== undefined) return best
  throw new ApiError('E_NO_MODEL', t('Neither this browser nor the node has a voice.'), t('Add one with `{0}`', PULL))
}

export async function speech(model: string, input: string): Promise<ArrayBuffer> {
  const path: (typeof createSpeech)['path'] = '/v1/audio/speech'
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } }
  const response = await send(path, { ...request, body: JSON.stringify({ model, input }) }).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.hint !== undefined) throw error
    // OpenAI's errors have no field for the remedy, so the node appends it to the message.
    const [message, ...hint] = error.message.split('; ')
    throw new ApiError(error.code, message!, hint.join('; ') || undefined)
  })
  return response.arrayBuffer()
}

const base64Of = (bytes: ArrayBuffer): string =>
  btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(''))

export const bytesOf = (base64: string): ArrayBuffer => Uint8Array.from(atob(base64), (one) => one.charCodeAt(0)).buffer
