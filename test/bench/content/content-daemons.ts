import { fileURLToPath } from 'node:url'
import { heldAgainst, median, type Figure, type Peer, type Report } from '../figure.ts'
import type { Seconds } from './content-daemons-inside.ts'
import { irohVersion } from './iroh.ts'
import { kuboVersion } from './kubo.ts'
import { onLoopbackOnly, refusal } from '../loopback-only.ts'

const INSIDE = fileURLToPath(new URL('./content-daemons-inside.ts', import.meta.url))
const FILE_MIB = Number(process.env['BENCH_MIB'] ?? 256)
const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 5)

/** One node adds a file, and a second pins and reads it: Kairos, Kubo and iroh in turn. */
export async function daemonFigures(peers: ReadonlySet<Peer>): Promise<Report> {
  const refused = refusal()
  if (refused !== undefined)
    return {
      figures: [],
      remarks: [`Running nodes were not measured: a network with nothing but loopback is refused: ${refused}.`],
    }
  const kubo = peers.has('kubo') && kuboVersion()
  const versions = { Kubo: kubo, 'syncing Kubo': kubo, iroh: peers.has('iroh') && irohVersion() }
  const others = Object.entries(versions).flatMap(([name, version]) => (version ? [name] : []))
  const args = [ROUNDS, FILE_MIB, 'Kairos', ...others].map(String)
  const seconds = await onLoopbackOnly<Record<string, Seconds[]>>(INSIDE, args)
  const figures = (['add', 'pin', 'cat', 'get', 'three'] as const).flatMap((step) => {
    const [ours, ...theirs] = ['Kairos', ...others]
      .filter((who) => seconds[who]![0]![step] !== undefined)
      .map((who): Figure => ({
        name: `${who}: ${step} ${FILE_MIB} MiB`,
        value: Math.round(median(seconds[who]!, (round) => FILE_MIB / round[step]!)),
        unit: 'MiB/s',
      }))
    return [heldAgainst(ours!, theirs[0], '≥'), ...theirs]
  })
  const remarks = [`The figures are medians of ${ROUNDS} rounds in turn, each with a new file.`]
  if (kubo) remarks.push(`Kubo ${kubo} cuts as ours does and by default syncs nothing.`)
  if (versions.iroh) remarks.push(`iroh ${versions.iroh} runs through its Node binding, with its store on the disk.`)
  else if (peers.has('iroh'))
    remarks.push('iroh was asked for, and is not here: `npm install --no-save @number0/iroh@0.35.0`.')
  return { figures, remarks }
}
