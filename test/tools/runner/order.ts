/** These files take longest. They start first, so that a run does not end with one of them alone. */
const SLOWEST = [
  'integration/app/verbs',
  'integration/app/tutorials',
  'integration/ops/restore-every-feature',
  'integration/released/switch',
  'integration/ops/sealing',
  'faults/extras/update',
  'searches/extras/folders-verbs',
  'long/extras/update-neighbours',
  'faults/extras/rolling',
  'faults/extras/update-released',
  'integration/ops/backup',
  'faults/cell',
  'integration/files/disks',
  'integration/mesh/recovery-page',
  'integration/extras/ops/replace',
  'integration/released/released-together',
  'integration/sensing/mesh-reference-sites',
  'faults/mesh',
  'searches/world-seeds',
  'long/lifetime',
  'searches/damage',
  'searches/pins',
  'searches/simulation',
  'searches/mesh-simulation',
  'long/simulation',
  'long/mesh-simulation',
  // These force full collections, which cost less while a worker has loaded little.
  'unit/mesh/cell/state-store',
  'unit/sensing/coherence/ingest',
  'unit/protocols/frame-bytes',
].map((name) => `test/${name}.test.ts`)

export function slowestFirst(files: string[]): string[] {
  return [...new Set([...SLOWEST.filter((file) => files.includes(file)), ...files])]
}

/** A worker's heap grows with each file, and makes its collections and the starts of its processes slower. */
const FILES_OF_WORKER = 16

/** Deals the files into rounds that each get new workers. Every round keeps the order, so it begins with its slowest file. */
export function inRounds(files: string[], workers: number): string[][] {
  const count = Math.ceil(files.length / (workers * FILES_OF_WORKER))
  return [...Map.groupBy(files, (_, at) => at % count).values()]
}
