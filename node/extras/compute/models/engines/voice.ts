import { readFile, stat } from 'node:fs/promises'
import { basename } from 'node:path'
import { z } from 'zod'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { parseJson } from '../manifest.ts'

const MAX_BYTES = 4_194_304
const scale = (usual: number) => z.number().min(0).max(4).default(usual)
const ids = z.array(z.int().min(0)).min(1).max(4)

const settings = z.object({
  audio: z.object({ sample_rate: z.int().min(8000).max(48_000) }),
  // The name becomes an argument of espeak-ng, which would also take the path of a file.
  espeak: z.object({ voice: z.string().regex(/^[a-z]{2,3}(-[a-z0-9]{1,16}){0,4}$/i) }).default({ voice: 'en' }),
  inference: z.object({ noise_scale: scale(0.667), length_scale: scale(1), noise_w: scale(0.8) }).prefault({}),
  phoneme_type: z.enum(['espeak', 'text']).default('espeak'),
  phoneme_id_map: z.object({ '^': ids, _: ids, $: ids }).catchall(ids),
  speaker_id_map: z.record(z.string(), z.int().min(0)).default({}),
})
export type Voice = z.output<typeof settings>

/** Reads the settings that lie beside the weights of a Piper voice. @throws {CodedError} E_MODEL_INPUT */
export async function readVoice(weights: string): Promise<Voice> {
  const file = `${weights}.json`
  const { data, error } = settings.safeParse((await stat(file)).size > MAX_BYTES ? {} : parseJson(await readFile(file)))
  if (data !== undefined) return data
  const field = error.issues[0]!.path.join('.').slice(0, 100) || 'the content'
  throw new CodedError('E_MODEL_INPUT', `${field} of ${basename(file)} is not valid for a Piper voice`, {
    hint: 'pull another voice',
  })
}
