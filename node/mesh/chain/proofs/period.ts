import type { ExportChain } from '../../../../consensus/light/build-export.ts'
import { decodeExport, encodeExport } from '../../../../consensus/light/file.ts'
import { DEFAULT_TRUSTING_MS } from '../../../../consensus/light/skip.ts'
import { trustingMsIn } from '../../../../consensus/light/trusting-period.ts'
import { readHeader } from '../../../../consensus/light/wire.ts'

/**
 * Adds the state of the checkpoint at which an export starts, so that its reader learns the trusting period. A state
 * is large, so it is added only when the default period would give the wrong answer.
 */
export async function withPeriod(
  file: Uint8Array,
  chain: Pick<ExportChain, 'stateBefore'>,
  now: number,
): Promise<Uint8Array> {
  const content = decodeExport(file)
  const first = content.path[0] && readHeader(content.path[0].header)
  if (first === undefined) return file
  const isWithin = (periodMs = DEFAULT_TRUSTING_MS): boolean => now - first.time <= periodMs
  // The page asks every few seconds, and an earlier state is costly to compute.
  if (isWithin() && isWithin(trustingMsIn(content.state))) return file
  const firstState = await chain.stateBefore(first.height)
  if (firstState === undefined || isWithin(trustingMsIn(firstState)) === isWithin()) return file
  return encodeExport({ ...content, firstState })
}
