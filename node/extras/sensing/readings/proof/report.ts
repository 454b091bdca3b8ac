// What `signal prove` and `signal verify` do with a proof, and what they say about it.
import { decodeExport, readEpoch } from '../../../../../consensus/light/file.ts'
import { recoveryRow, recoveryText } from '../../../../../consensus/light/recovery.ts'
import { cidText } from '../../../../../consensus/light/text.ts'
import { verifyExport } from '../../../../../consensus/light/verify-export.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { verifyBytes } from '../../../../../protocols/shared/signature.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { writeOutput } from '../../../../base/cli/output.ts'
import { counted, list, printable } from '../../../../base/cli/text.ts'
import { nodeWordPairs, readBounded, saveProof, verifyTrusting, type TrustFlags } from '../../../../mesh/chain/index.ts'
import { fileOf } from '../export/file.ts'
import { labelled } from '../past/sites.ts'
import { pastText, timeText, whereText } from '../past/text.ts'
import type { ExportFormat } from '../read-routes.ts'
import { contentsOf } from './contents.ts'
import { decodeProof } from './file.ts'
import { MAX_READINGS_PROOF_BYTES, type VerifiedReadings, type VerifiedSite } from './on-demand.ts'
import { erasuresOf, loadProved, originOf, readingsIn } from './verify.ts'

const CAVEAT =
  'The proof shows what these sites recorded. It cannot show that a sensor was right, or that the mesh has no other sites.'

export interface VerifyFlags extends TrustFlags {
  readonly output?: string
  readonly format?: ExportFormat
  readonly reference?: string
}

export async function save(io: Io, file: Uint8Array, output: string, missing: string | null): Promise<void> {
  const proof = decodeProof(file)
  const epoch = decodeExport(proof.epoch)
  const named = labelled((await contentsOf(proof, epoch, verifyBytes)).sites)
  const sites = named.map(({ name, peerId, segments }) => {
    const { inside, outside } = originOf(segments, proof, (entry) => loadProved(proof, entry))
    return { name, peerId, readings: inside, outside }
  })
  const erasures = erasuresOf(named)
  const recordedByMs = readEpoch(epoch).header.time
  const total = sites.reduce((sum, { readings }) => sum + readings, 0)
  const lines = [
    `saved ${counted(total, 'reading')} of ${counted(sites.length, 'site')} to ${output}, recorded by ${timeText(recordedByMs)}`,
    ...sites.flatMap(({ name, outside }) => {
      if (outside === null) return []
      const span = `between ${timeText(outside.firstMs)} and ${timeText(outside.lastMs)}`
      return `it also reveals ${counted(outside.readings, 'reading')} of ${name} outside the span, ${span}`
    }),
    ...erasures.map((one) => `it shows that an operator erased ${erasureText(one)}`),
  ].map(printable)
  const document = { name: proof.signal, output, recordedByMs, sites, erasures, missing }
  const made = { file, epochIn: () => proof.epoch, output, verb: ['signal', 'verify'] }
  await saveProof(io, made, document, lines.join('\n'))
  if (output === '-') for (const line of lines.slice(1)) io.note(line)
}

export async function verify(io: Io, path: string, flags: VerifyFlags & { format: ExportFormat }): Promise<void> {
  const file = await readBounded(
    path,
    `give a file that ${kairos('signal prove')} wrote`,
    io.signal,
    MAX_READINGS_PROOF_BYTES,
  )
  const proof = decodeProof(file)
  const { trustedNode, ...epoch } = await verifyTrusting(io, flags, { file, epochIn: () => proof.epoch }, (trust) =>
    verifyExport(proof.epoch, { ...trust, verify: verifyBytes }),
  )
  const { readings, ...verified } = await readingsIn(proof, epoch, { verify: verifyBytes, reference: flags.reference })
  const bySite = [...Map.groupBy(verified.sites, ({ peerId }) => peerId).values()]
  if (flags.output !== undefined) {
    const sites = bySite.map(([site]) => ({ name: site!.name, runs: readings(site!.peerId) }))
    const hasSeries = verified.sites.some(({ series }) => series !== undefined)
    if (
      !(await writeOutput(io, flags.output, fileOf(sites, flags.format, { hasSeries }), {
        isText: flags.format !== 'parquet',
      }))
    )
      return
  }
  const document = {
    ...verified,
    epoch: { height: epoch.header.height, time: new Date(epoch.header.time).toISOString() },
    trust: epoch.trust,
    trustedNode,
    recoveries: epoch.recoveries.map(recoveryRow),
    mesh: { id: cidText(epoch.mesh), name: epoch.name },
  }
  const pairs: [string, string][] = [
    ['signal', verified.signal + whereText(verified.where)],
    ['span', `${timeText(verified.fromMs)} to ${timeText(verified.toMs)}`],
    ['recorded by', `${timeText(verified.recordedByMs)}, the time of epoch ${epoch.header.height}`],
    ...bySite.map((lines): [string, string] => ['site', siteText(lines)]),
    ...verified.erasures.map((one): [string, string] => ['erased', erasureText(one)]),
    ['trusted', `the ${epoch.trust} of the mesh “${epoch.name}” (${document.mesh.id})`],
    ...nodeWordPairs(trustedNode),
    ...document.recoveries.map((recovery): [string, string] => ['break', recoveryText(recovery)]),
  ]
  await io.document(document, (width) => `${list(pairs, width)}\n${pastText(verified, width)}\n${CAVEAT}`)
}

function erasureText(erasure: VerifiedReadings['erasures'][number]): string {
  const { site, fromMs, toMs, where, atMs, readings, isPending } = erasure
  const rest = isPending ? '; the erasure is not finished, so the site may still hold more' : ''
  const span = `from ${timeText(fromMs)} to ${timeText(toMs)}`
  return `${counted(readings, 'reading')} of ${site}${whereText(where)} ${span}, at ${timeText(atMs)}${rest}`
}

/** @param lines - the series of one site */
function siteText(lines: readonly VerifiedSite[]): string {
  const { name, peerId, cell, handedInMs } = lines[0]!
  const remarks = { imported: 'imported from files', rewritten: 'attested only by the cell, since an erasure nearby' }
  const counts = (['imported', 'rewritten'] as const).map((key) => {
    const count = lines.reduce((sum, line) => sum + line[key], 0)
    return count === 0 ? '' : `; ${counted(count, 'reading')} ${remarks[key]}`
  })
  return `${name} (${peerId}) of the cell ${cell}, as signed at ${timeText(handedInMs)}${counts.join('')}`
}
