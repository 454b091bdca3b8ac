import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { checkPath, formatOf, isPickleName, MAX_FILES, pickleRefused } from './paths.ts'

/** Configuration, vocabulary and licence. They are small, and every variant needs them. */
const COMPANION =
  /^(1_Pooling\/config\.json|[^/.][^/]*\.(json|txt|model|jinja|tiktoken)|README\.md|LICEN[CS]E[^/]*|SHA256SUMS)$/i
export const VOICE_CARD = 'MODEL_CARD'
const USUAL_ONNX = /^(onnx\/)?model\.onnx$/
const SHARD = /-\d{5}-of-\d{5}(?=\.\w+$)/

/**
 * Chooses one variant among the files of a repository or a folder.
 *
 * @param options.file - the path of the weights, or a part of it that only one variant has, such as `Q8_0`
 * @returns the companion files, and then the weights
 * @throws {CodedError} E_MODEL_UNSAFE, E_INVALID_INPUT
 */
export function chooseVariant(
  paths: readonly string[],
  { file, task, where }: { file?: string | undefined; task?: string | undefined; where: string },
): string[] {
  const weights = paths.filter((path) => formatOf(path) !== undefined).sort()
  if (file !== undefined) checkPath(file)
  if (weights.length === 0) {
    const pickle = paths.find(isPickleName)
    if (pickle !== undefined) throw pickleRefused(pickle)
    throw new CodedError('E_INVALID_INPUT', `${where} has no safetensors, GGUF or ONNX file`)
  }
  const main = file === undefined ? preferred(weights, task) : named(weights, file, where)
  const isVoice = paths.includes(`${main}.json`)
  if (isVoice && file === undefined && weights.length > 1 && !USUAL_ONNX.test(main))
    throw new CodedError('E_INVALID_INPUT', `${where} has ${weights.length} voices`, {
      hint: `choose one with --file, such as --file ${main.split('/').at(-1)}`,
    })
  // The repository of Piper's voices has a card with the licence beside each of them.
  const ofVoice = isVoice ? [`${main}.json`, main.replace(/[^/]*$/, VOICE_CARD)] : []
  const isPart = (path: string): boolean =>
    variantOf(path) === variantOf(main) || path.startsWith(`${main}_data`) || path === `${main}.data`
  const isCompanion = (path: string): boolean =>
    ofVoice.includes(path) ||
    (COMPANION.test(path) && path !== 'model.json' && !/\.((bin|h5|msgpack)\.index|onnx)\.json$/.test(path))
  const chosen = [...paths.filter(isCompanion).sort(), ...paths.filter(isPart).sort()]
  if (chosen.length > MAX_FILES) throw new CodedError('E_INVALID_INPUT', `a model can have at most ${MAX_FILES} files`)
  chosen.forEach(checkPath)
  return chosen
}

/** All shards of a file have the same variant. */
function variantOf(path: string): string {
  return path.replace(SHARD, '')
}

/** Prefers what an engine can run, and among GGUF files the usual compromise between size and quality. */
function preferred(weights: string[], task: string | undefined): string {
  const order = [/q4_k_m.*\.gguf$/i, /q8_0.*\.gguf$/i, /\.gguf$/i, ...(task === 'chat' ? [] : [USUAL_ONNX])]
  for (const pattern of [...order, /^model[^/]*\.safetensors$/, /^[^/]*\.safetensors$/, USUAL_ONNX]) {
    const found = weights.find((path) => pattern.test(path) && !path.includes('mmproj'))
    if (found !== undefined) return found
  }
  return weights[0]!
}

function named(weights: string[], file: string, where: string): string {
  if (weights.includes(file)) return file
  const matches = weights.filter((path) => path.toLowerCase().includes(file.toLowerCase()))
  if (new Set(matches.map(variantOf)).size === 1) return matches[0]!
  const problem = matches.length === 0 ? 'no weights that match' : 'several variants that match'
  throw new CodedError('E_INVALID_INPUT', `${where} has ${problem} ${file}`, {
    hint: `give --file one of: ${(matches.length === 0 ? weights : matches).slice(0, 30).join(', ')}`,
  })
}
