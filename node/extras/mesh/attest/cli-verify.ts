import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../base/cli/io.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { bindingOf } from '../../../base/tpm/prover.ts'
import { certificatesIn } from './certificates.ts'
import { invalidReport, verifyReport, type Trust } from './reports.ts'
import { evidence } from './routes.ts'

const MAX_FILE_BYTES = 262_144
const MAX_COLLATERAL_BYTES = 1_048_576

export interface VerifyFlags {
  roots: string
  certificate?: string[]
  measurement?: string
  collateral?: string
}

export async function runVerify(io: Io, file: string, flags: VerifyFlags) {
  const { roots, certificate = [], measurement, collateral } = flags
  const read = async (path: string) => certificatesIn(await readBytes(io, path, MAX_FILE_BYTES), path)
  const bytes = await readBytes(io, file, MAX_FILE_BYTES)
  const saved = bytes.toString('latin1', 0, 1) === '{' ? evidenceIn(bytes, file) : undefined
  const report = saved === undefined ? bytes : Buffer.from(saved.report, 'base64')
  const trust = {
    roots: await read(roots),
    others: (await Promise.all(certificate.map(read))).flat(),
    table: Buffer.from(saved?.certificates ?? '', 'base64'),
    nowMs: machineTime(),
  }
  const found = verifyReport(report, trust)
  if (saved !== undefined && found.data !== bindingOf(saved.peerId, Buffer.from(saved.nonce, 'base64')).toString('hex'))
    throw invalidReport('is a replay, or was made for another node')
  if (measurement !== undefined && measurement.toLowerCase() !== found.measurement)
    throw invalidReport(`has another measurement: ${found.measurement}`)
  if (collateral !== undefined && found.kind === 'SEV-SNP')
    throw new CodedError('E_USAGE', '--collateral checks only Intel’s platforms, and this is an SEV-SNP report')
  const platform = collateral === undefined ? null : await platformOf(io, report, collateral, trust)
  await io.document({ ...found, platform, peerId: saved?.peerId ?? null }, () =>
    list([
      ['signed by', `a processor with ${found.kind}`],
      saved === undefined ? ['data', found.data] : ['peer', printable(saved.peerId)],
      ['measurement', found.measurement],
      ...rowOf('enclave signer', found.signer),
      ...found.registers.map((value, at): [string, string] => [`RTMR ${at}`, value]),
      ...rowOf('platform', platform?.status),
      ...rowOf('advisories', platform?.advisories.join(', ')),
    ]),
  )
  if (measurement === undefined) io.note('The measurement was compared with nothing; --measurement does that.')
  if (platform === null)
    io.note(
      `Revocations and firmware levels are not checked${found.kind === 'SEV-SNP' ? '' : '; --collateral does that'}.`,
    )
  else if (platform.status !== 'UpToDate')
    io.note('The firmware is current, but the platform is safe only with the measures that Intel’s advisories name.')
}

const rowOf = (label: string, value?: string): [string, string][] => (value ? [[label, printable(value)]] : [])

async function platformOf(io: Io, quote: Buffer, file: string, trust: Trust) {
  const { checkPlatform, collateralIn } = await import('./collateral.ts')
  return checkPlatform(quote, collateralIn(await readBytes(io, file, MAX_COLLATERAL_BYTES), file), trust)
}

function evidenceIn(bytes: Buffer, file: string) {
  try {
    return evidence.parse(JSON.parse(bytes.toString()))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${file} was not written by ${kairos('attest NODE -o FILE')}`, { cause })
  }
}
