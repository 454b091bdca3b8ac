import { globSync } from 'node:fs'
import { basename, sep } from 'node:path'
import { filesOf } from '../tiers.ts'

/** The folders of the features, such as `node/files/pins`. */
export const FEATURES = globSync('node/{,extras/}*/*/')
  .map((folder) => folder.replaceAll(sep, '/'))
  .filter((folder) => !folder.includes('.') && !/^node\/extras\/[^/]+$/.test(folder))

/** The other names that the tests of a feature bear. */
const ALIASES: Record<string, string[]> = {
  admin: ['services', 'base/run'],
  attest: ['collateral', 'confidential-reports'],
  scale: ['swarm', 'rollups'],
  channels: ['ops/push', 'alerts'],
  cluster: ['ipfs-clients'],
  ipfs: ['gateway', 'large-archive'],
  kubo: ['ipfs-clients'],
  library: ['transports', 'rpc/client'],
  membership: ['admission', 'roster', 'members', 'joining'],
  maintenance: ['upkeep'],
  pinning: ['ipfs-clients'],
  recover: ['recovery'],
  resolutions: ['governance'],
  sealing: ['envelope'],
  tasks: ['scheduler'],
  time: ['clock'],
  'time-api': ['clock'],
  tpm: ['attest', 'sealing'],
  watch: ['alerts'],
  prediction: ['forecast'],
  read: ['content'],
}

let candidates: { file: string; words: string }[] | undefined

/** Finds the folders of the code that a name stands for. It may be `pins`, `files/pins`, `node/files/pins` or a group. */
export function findFeatures(name: string): string[] {
  return FEATURES.filter((folder) => `/${folder}/`.includes(`/${name.replace(/\/$/, '')}/`))
}

/** Finds the files of the tiers `quick` and `full` that have the name in their path, in the singular or the plural. */
export function findFeatureTests(name: string): string[] {
  const features = findFeatures(name).map((folder) => basename(folder))
  const wanted = [name, ...features, ...features.flatMap((feature) => ALIASES[feature] ?? [])].map(toWords)
  candidates ??= [...new Set(['quick', 'full'].flatMap(filesOf))].map((file) => ({ file, words: toWords(file) }))
  return candidates.filter(({ words }) => wanted.some((part) => words.includes(part))).map(({ file }) => file)
}

function toWords(path: string): string {
  return ` ${path} `.replace(/s?[ ./-]+/g, ' ')
}
