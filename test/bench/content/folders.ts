import { fileURLToPath } from 'node:url'
import { heldAgainst, type Bench, type Figure } from '../figure.ts'
import { onLoopbackOnly, refusal } from '../loopback-only.ts'
import { syncthingVersion } from './syncthing.ts'

const INSIDE = fileURLToPath(new URL('./folders-inside.ts', import.meta.url))
const MANY = Number(process.env['BENCH_FILES'] ?? 100_000)
const FEW = MANY / 10
const LARGE_MIB = Number(process.env['BENCH_MIB'] ?? 1024)
const CHANGED_MIB = Math.min(200, LARGE_MIB)
const SLOW_MIB = Math.min(512, LARGE_MIB)
const SMALL_BYTES = 4096
const LONGEST_MS = 3_000_000

type Found = Record<
  'seconds' | 'editSeconds' | 'editKib' | 'idleMb' | 'idlePercent' | 'renameMib' | 'insertMib',
  number
>

const measure = (...args: Array<string | number>) => onLoopbackOnly<Found>(INSIDE, args.map(String), LONGEST_MS)

async function firstSyncs(who: string): Promise<[Figure, Figure, Figure]> {
  const small = await measure(who, FEW, SMALL_BYTES)
  const large = await measure(who, 1, LARGE_MIB * 2 ** 20)
  const slow = await measure(who, 1, SLOW_MIB * 2 ** 20, 'slow')
  return [
    { name: `${who}: first sync of ${FEW} files of 4 KiB`, value: small.seconds, unit: 's' },
    { name: `${who}: first sync of ${LARGE_MIB} MiB`, value: LARGE_MIB / large.seconds, unit: 'MiB/s' },
    { name: `${who}: first sync of ${SLOW_MIB} MiB at 100 Mbit/s`, value: SLOW_MIB / slow.seconds, unit: 'MiB/s' },
  ]
}

export const benchFolders: Bench = async (peers) => {
  const refused = refusal()
  if (refused !== undefined) return { figures: [], remarks: [`A network with only loopback is refused: ${refused}.`] }
  const version = peers.has('syncthing') ? syncthingVersion() : undefined
  const [small, large, slow] = await firstSyncs('Kairos')
  const theirs = version === undefined ? [] : await firstSyncs('Syncthing')
  const changed = await measure('Kairos', 1, CHANGED_MIB * 2 ** 20, 'changes')
  const figures: Figure[] = [
    { name: `traffic of a rename of ${CHANGED_MIB} MiB`, value: changed.renameMib, unit: 'MiB', target: '≤ 1' },
    { name: `traffic of a byte inserted in ${CHANGED_MIB} MiB`, value: changed.insertMib, unit: 'MiB', target: '≤ 4' },
    heldAgainst(small, theirs[0], '≤', 1.4),
    heldAgainst(large, theirs[1], '≥', 0.4),
    heldAgainst(slow, theirs[2], '≥', 0.9),
    ...theirs,
  ]
  const remarks = [
    'Two full nodes of one cell sync a folder. A first sync lasts until the second device has every file. Small files lie seven levels down, ten in a directory.',
    'For the slower link, `tc` limits the loopback device of their namespace. The nodes lack the allocator settings of a service.',
  ]
  if (version !== undefined)
    remarks.push(`Syncthing ${version} is told to scan at once, so the delay of its watcher does not count.`)
  else if (peers.has('syncthing')) remarks.push('Syncthing was asked for, but version 2 is not on the PATH.')
  return { figures, remarks }
}

export const benchBigFolder: Bench = async () => {
  const refused = refusal()
  if (refused !== undefined) return { figures: [], remarks: [`A network with only loopback is refused: ${refused}.`] }
  const few = await measure('Kairos', FEW, SMALL_BYTES)
  const many = await measure('Kairos', MANY, SMALL_BYTES, 'more')
  return [
    { name: `a small edit among ${MANY} files arrives`, value: many.editSeconds, unit: 's', target: '≤ 3' },
    { name: 'traffic of that edit', value: many.editKib, unit: 'KiB', target: '≤ 1024' },
    { name: `idle with ${MANY} files: more memory`, value: many.idleMb, unit: 'MB', target: '≤ 120' },
    { name: `idle with ${MANY} files: more CPU`, value: many.idlePercent, unit: '%', target: '≤ 1' },
    { name: 'time for ten times as many files', value: many.seconds / few.seconds, unit: '×', target: '≤ 12' },
  ]
}
