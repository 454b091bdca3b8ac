import { access, constants, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { isStdout, refuseExisting, writeOutput } from '../../../base/cli/output.ts'
import type { IssuedToken } from './routes.ts'

const FILES = { ca: 'ca.crt', cert: 'client.crt', key: 'client.key' } as const
const CHOOSE_ANOTHER = 'give --certificate a new or empty directory'

/**
 * Asks for a token, and writes its certificate into a directory if one is given. The directory is checked first, so that
 * no token is issued in vain.
 */
export async function withCertificate(
  io: Io,
  { directory, replaces }: { directory: string | undefined; replaces: boolean },
  ask: (params: { certificate?: true }) => Promise<IssuedToken>,
): Promise<IssuedToken> {
  if (directory === undefined) return ask({})
  if (directory === '' || isStdout(directory))
    throw new CodedError('E_USAGE', '--certificate needs the name of a directory', {
      hint: 'three files are written into that directory',
    })
  await mkdir(directory, { recursive: true, mode: 0o700 }).catch((cause: unknown) => {
    throw codeOf(cause) === 'EEXIST'
      ? new CodedError('E_EXISTS', `${directory} is not a directory`, { hint: CHOOSE_ANOTHER })
      : cause
  })
  await access(directory, constants.W_OK)
  if (!replaces) for (const name of Object.values(FILES)) await refuseExisting(join(directory, name), CHOOSE_ANOTHER)
  const { certificate, ...issued } = await ask({ certificate: true })
  for (const part of ['ca', 'cert', 'key'] as const) {
    const options = { replaces, isDurable: true, mode: part === 'key' ? 0o600 : 0o644 }
    await writeOutput(io, join(directory, FILES[part]), [Buffer.from(certificate![part])], options)
  }
  if (io.flags.json !== true) io.note(`wrote ca.crt, client.crt and client.key to ${directory}`)
  return issued
}
