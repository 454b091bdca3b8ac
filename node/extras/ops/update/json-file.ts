import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ensureDirectory, writeFileDurable } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'

/** @returns undefined if the file does not exist */
export async function readJson<T>(file: string, schema: z.ZodType<T>): Promise<T | undefined> {
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    if (!isMissing(error)) throw storageError(error, file)
  })
  try {
    return text === undefined ? undefined : schema.parse(JSON.parse(text))
  } catch {
    throw new CodedError('E_UPDATE_LAUNCH', `${file} is damaged`, {
      hint: 'install the release that the node ran last, then remove this file',
    })
  }
}

export async function writeJson(file: string, value: unknown): Promise<void> {
  await ensureDirectory(dirname(file))
  await writeFileDurable(file, `${JSON.stringify(value, null, 2)}\n`)
}
