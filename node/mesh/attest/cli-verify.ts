import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { readBytes } from '../../base/cli/read-text.ts'
import { list, printable } from '../../base/cli/text.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { bindingOf } from '../../base/tpm/prover.ts'
import { certificatesIn } from './certificates.ts'
import { invalidReport, verifyReport } from './reports.ts'
import { evidence } from './routes.ts'

const MAX_FILE_BYTES = 262_144

export interface VerifyFlags {
  roots: string
  certificate?: string[]
  measurement?: string
}

export async function runVerify(io: Io, file: string, { roots, certificate = [], measurement }: VerifyFlags) {
  const read = async (path: string) => certificatesIn(await readBytes(io, path, MAX_FILE_BYTES), path)
  const bytes = await readBytes(io, file, MAX_FILE_BYTES)
  const saved = bytes.toString('latin1', 0, 1) === '{' ? evidenceIn(bytes, file) : undefined
  const found = verifyReport(saved === undefined ? bytes : Buffer.from(saved.report, 'base64'), {
    roots: await read(roots),
    others: (await Promise.all(certificate.map(read))).flat(),
    table: Buffer.from(saved?.certificates ?? '', 'base64'),
    nowMs: machineTime(),
  })
  if (saved !== undefined && found.data !== bindingOf(saved.peerId, Buffer.from(saved.nonce, 'base64')).toString('hex'))
    throw invalidReport('is a replay, or was made for another node')
  if (measurement !== undefined && measurement.toLowerCase() !== found.measurement)
    throw invalidReport(`has another measurement: ${found.measurement}`)
  await io.document({ ...found, peerId: saved?.peerId ?? null }, () =>
    list([
      ['signed by', `a processor with ${found.kind}`],
      saved === undefined ? ['data', found.data] : ['peer', printable(saved.peerId)],
      ['measurement', found.measurement],
      ...found.registers.map((value, at): [string, string] => [`RTMR ${at}`, value]),
    ]),
  )
  if (measurement === undefined) io.note('The measurement was compared with nothing; --measurement does that.')
  io.note('Revocations and firmware levels are not checked.')
}

function evidenceIn(bytes: Buffer, file: string) {
  try {
    return evidence.parse(JSON.parse(bytes.toString()))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${file} is not what \`kairos attest NODE -o FILE\` writes`, { cause })
  }
}
