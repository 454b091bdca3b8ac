import { CodedError } from '../../../../../protocols/shared/errors.ts'

export const MAX_FILES = 512
const PICKLE_NAME =
  /\.(pkl|pickle|pt|pth|ckpt|joblib|dill)$|(^|\/)(pytorch_model|adapter_model|training_args)[^/]*\.bin$/i

export function isSafePath(path: string): boolean {
  const names = path.split('/')
  const isPlain = (name: string): boolean => !['', '.', '..', '__proto__'].includes(name)
  return Buffer.byteLength(path) <= 255 && !/[\\:\p{Cc}]/u.test(path) && names.every(isPlain)
}

export function isPickleName(path: string): boolean {
  return PICKLE_NAME.test(path)
}

/** @throws {CodedError} E_MODEL_UNSAFE */
export function checkPath(path: string): void {
  if (!isSafePath(path))
    throw new CodedError(
      'E_MODEL_UNSAFE',
      `the path ${JSON.stringify(path.slice(0, 200))} is not a plain path inside the model's directory`,
    )
  if (isPickleName(path)) throw pickleRefused(path)
}

export function pickleRefused(path: string): CodedError {
  return new CodedError('E_MODEL_UNSAFE', `${path} is a pickle file, which can run any code when it is loaded`, {
    hint: 'use the model as safetensors, GGUF or ONNX',
  })
}

export function formatOf(path: string): 'gguf' | 'onnx' | 'safetensors' | undefined {
  return /\.(gguf|onnx|safetensors)$/i.exec(path)?.[1]?.toLowerCase() as ReturnType<typeof formatOf>
}
