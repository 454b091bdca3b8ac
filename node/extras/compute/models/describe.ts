import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Header } from './formats/header.ts'
import { formatOf } from './formats/paths.ts'
import { VOICE_CARD } from './formats/variant.ts'
import { parseJson, type Manifest } from './manifest.ts'
import { SPEECH_TASK } from './schemas.ts'
import type { ManifestFields } from './types.ts'

const CONFIGURATIONS = ['config.json', 'tokenizer_config.json']

/** Whether the content of a file says something about the model. */
export function isDescription(path: string): boolean {
  return CONFIGURATIONS.includes(path) || isCard(path) || path.endsWith('.onnx.json')
}

const isCard = (path: string): boolean => path.split('/').at(-1) === VOICE_CARD

/** What was learned while a file was stored. */
export interface SeenFile {
  path: string
  size: number
  sha256: string
  header: Header
  /** The content of a description. */
  bytes?: Uint8Array | undefined
}

/** Makes the manifest of these files. It does not depend on their order. */
export function describe(seen: readonly SeenFile[], about: ManifestFields): Manifest {
  const files = seen.toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const weights = files.find(({ path }) => formatOf(path) !== undefined)
  const format = about.format ?? formatOf(weights?.path ?? '')
  if (format === undefined) throw new CodedError('E_INVALID_INPUT', 'the model has no safetensors, GGUF or ONNX file')
  checkShards(files.map(({ path }) => path))
  const [config, tokenizer] = CONFIGURATIONS.map((name) =>
    parseJson(files.find(({ path }) => path === name)?.bytes ?? ''),
  )
  const limits = [config?.['max_position_embeddings'], config?.['n_positions'], tokenizer?.['model_max_length']]
  const contexts = limits.filter((limit): limit is number => Number.isSafeInteger(limit) && (limit as number) > 0)
  const quantised = /[_-](quantized|fp16|u?int8|q4f16|q4|bnb4|q[u]?int8)[^/]*\.onnx$/.exec(weights?.path ?? '')?.[1]
  const settings = parseJson(files.find(({ path }) => path === `${weights?.path}.json`)?.bytes ?? '')
  const voice =
    settings?.['phoneme_id_map'] === undefined ? undefined : { task: SPEECH_TASK, licence: licenceIn(files) }
  const short = (text: string | null | undefined): string | null => text?.slice(0, 256) ?? null
  return {
    v: 1,
    format,
    task: short(voice?.task ?? about.task ?? weights?.header.task ?? taskOf(format, config)),
    source: short(about.source),
    revision: short(about.revision),
    licence: short(voice?.licence ?? about.licence ?? weights?.header.licence),
    quantisation: short(about.quantisation ?? weights?.header.quantisation ?? quantised),
    context: about.context ?? weights?.header.context ?? (contexts.length > 0 ? Math.min(...contexts) : null),
    parent: short(about.parent),
    files: Object.fromEntries(files.map(({ path, size, sha256 }) => [path, { size, sha256 }])),
  }
}

/** The terms of a voice are those of its recordings, and may be stricter than those of its repository. */
function licenceIn(files: readonly SeenFile[]): string | undefined {
  const card = new TextDecoder().decode(files.find(({ path }) => isCard(path))?.bytes)
  return /^\* Licen[cs]e: *(\S.*)$/im.exec(card)?.[1]
}

function taskOf(format: string, config: Record<string, unknown> | undefined): string | undefined {
  if (/CausalLM|LMHead/.test(JSON.stringify(config?.['architectures'] ?? ''))) return 'chat'
  return format === 'onnx' ? 'embedding' : undefined
}

function checkShards(paths: readonly string[]): void {
  for (const path of paths) {
    const [, stem, count, rest] = /^(.*)-\d{5}(-of-\d{5})(\.\w+)$/.exec(path) ?? []
    for (let shard = 1; shard <= Number(count?.slice(4) ?? 0); shard++) {
      const needed = `${stem}-${String(shard).padStart(5, '0')}${count}${rest}`
      if (!paths.includes(needed))
        throw new CodedError('E_MODEL_CORRUPT', `${path} is one part of a model, and ${needed} is missing`, {
          hint: 'add the folder that holds all parts',
        })
    }
  }
}
