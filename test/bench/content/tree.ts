import { fileURLToPath } from 'node:url'
import { heldAgainst, median, type Bench, type Figure, type Peer, type Report } from '../figure.ts'
import { onLoopbackOnly } from '../loopback-only.ts'
import { kuboVersion } from './kubo.ts'
import type { TreeTimes } from './tree-inside.ts'

const INSIDE = fileURLToPath(new URL('./tree-inside.ts', import.meta.url))
const LONGEST_MS = 3_000_000

export const benchTree: Bench = (peers) => measureTree(peers, 5000, 3)
export const benchBigTree: Bench = (peers) => measureTree(peers, 50_000, 1)

/** Adds a tree on one node, pins it on a second, and writes it to files there. */
async function measureTree(peers: ReadonlySet<Peer>, usualFiles: number, rounds: number): Promise<Report> {
  const files = Number(process.env['BENCH_FILES'] ?? usualFiles)
  const version = peers.has('kubo') ? kuboVersion() : undefined
  const others = version === undefined ? [] : ['Kubo', 'syncing Kubo']
  const args = [rounds, files, 'Kairos', ...others].map(String)
  const { bytes, seconds } = await onLoopbackOnly<TreeTimes>(INSIDE, args, LONGEST_MS)
  const figures = (['add', 'pin', 'get'] as const).flatMap((step) => {
    const [ours, ...theirs] = ['Kairos', ...others].map((who): Figure => ({
      name: `${who}: ${step} ${files} files`,
      value: median(seconds[who]!, (round) => round[step]),
      unit: 's',
    }))
    return [heldAgainst(ours!, theirs[0], '≤'), ...theirs]
  })
  const times = rounds === 1 ? 'come from one round' : `are medians of ${rounds} rounds in turn`
  const peer = version === undefined ? 'Kubo was not measured' : `Kubo has version ${version}`
  return { figures, remarks: [`The tree has ${Math.round(bytes / 1e6)} MB, and the times ${times}. ${peer}.`] }
}
