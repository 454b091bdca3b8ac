import { createReadStream } from 'node:fs'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, plainReasonOf } from '../../../protocols/shared/errors.ts'
import type { Io } from '../cli/io.ts'
import { formatIdentity } from './age-keys.ts'
import { findKeys } from './key-text.ts'

const MAX_FILE_BYTES = 16_777_216

/** Returns only the keys of a file, which may be the export of a password manager with other secrets. */
export async function readKey(io: Io, file: string): Promise<string> {
  if (/^\s*AGE-SECRET-KEY-1/i.test(file))
    throw new CodedError('E_USAGE', '--key takes a file, because other users can see the arguments of a command', {
      hint: 'write the key to a file, or give --key - and type it',
    })
  let text = ''
  try {
    for await (const chunk of file === '-' ? io.stdin : createReadStream(file)) {
      text += Buffer.from(chunk).toString('latin1')
      if (text.length > MAX_FILE_BYTES) break
    }
  } catch (error) {
    throw new CodedError('E_FOLDER_KEY', `the key file ${file} cannot be read (${plainReasonOf(error)})`, {
      hint: `name the file that holds the key from ${kairos('folder add', '"')}`,
    })
  }
  return findKeys(text, file === '-' ? 'the input' : `the key file ${file}`)
    .map(formatIdentity)
    .join('\n')
}
