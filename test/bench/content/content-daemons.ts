import { fileURLToPath } from 'node:url'
import { heldAgainst, median, type Figure, type Peer, type Report } from '../figure.ts'
import { irohVersion } from './iroh.ts'
import { kuboVersion } from './kubo.ts'
import { onLoopbackOnly, refusal } from '../loopback-only.ts'

const INSIDE = fileURLToPath(new URL('./content-daemons-inside.ts', import.meta.url))
const FILE_MIB = 64
const ROUNDS = 7

/** A file from one running program to another, as people move it: Kairos, Kubo and iroh in turn. */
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
  const seconds = await onLoopbackOnly<Record<string, number[]>>(INSIDE, args)
  const figureOf = (who: string): Figure => ({
    name: `two running nodes, ${who}: ${FILE_MIB} MiB fetched and pinned`,
    value: Math.round(median(seconds[who]!, (taken) => FILE_MIB / taken)),
    unit: 'MiB/s',
  })
  const ours = others.map((who) => heldAgainst(figureOf('Kairos'), figureOf(who), '≥'))
  const remarks = [`Two running nodes: a process each; medians of ${ROUNDS} rounds in turn, each with a new file.`]
  if (versions.iroh) remarks.push(`iroh ${versions.iroh} runs through its Node binding, with its store on the disk.`)
  else if (peers.has('iroh'))
    remarks.push('iroh was asked for, and is not here: `npm install --no-save @number0/iroh@0.35.0`.')
  return { figures: [...(ours.length > 0 ? ours : [figureOf('Kairos')]), ...others.map(figureOf)], remarks }
}
