import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../protocols/shared/is-object.ts'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import { isSafePath, MAX_FILES } from './formats/paths.ts'

export const MANIFEST = 'model.json'
export const MAX_MANIFEST_BYTES = 262_144

const text = z.string().max(256)

/** `model.json`. It has no time stamp, so that equal files give equal CIDs. */
export const manifestSchema = z
  .object({
    v: z.literal(1),
    format: text.describe('gguf, onnx or safetensors'),
    task: text.nullable().describe('chat, embedding, or what the hub calls it'),
    source: text.nullable(),
    revision: text.nullable().describe('The commit that was pulled'),
    licence: text.nullable(),
    quantisation: text.nullable(),
    context: z.int().min(1).nullable().describe('The most tokens that the model takes'),
    parent: text.nullable().describe('The CID of the version that this one was made from'),
    files: z.record(text, z.object({ size: z.int().min(0), sha256: z.string().regex(/^[0-9a-f]{64}$/) })),
  })
  .meta({ id: 'ModelManifest' })
export type Manifest = z.output<typeof manifestSchema>

export function sizeOf({ files }: Manifest): number {
  return Object.values(files).reduce((sum, { size }) => sum + size, 0)
}

/** Anybody who may set a name can point it at any directory, so a manifest is checked whenever it is read. */
export function parseManifest(bytes: Uint8Array, where: string): Manifest {
  const manifest = manifestSchema.safeParse(parseJson(bytes)).data
  const paths = Object.keys(manifest?.files ?? {})
  if (manifest === undefined || paths.length > MAX_FILES)
    throw new CodedError('E_MODEL_CORRUPT', `${where} has no valid ${MANIFEST}`)
  if (!paths.every(isSafePath))
    throw new CodedError('E_MODEL_UNSAFE', `${where} lists a path that leaves the model's directory`)
  return manifest
}

/** @returns undefined unless the input is a JSON object */
export function parseJson(input: Uint8Array | string): Record<string, unknown> | undefined {
  const value = jsonIn(typeof input === 'string' ? input : new TextDecoder().decode(input))
  return isObject(value) ? value : undefined
}
