/** These files take longest. They start first, so that a run does not end with one of them alone. */
const SLOWEST = [
  'integration/app/verbs',
  'integration/ops/restore-every-feature',
  'faults/extras/update',
  'searches/extras/folders-verbs',
  'long/extras/update-neighbours',
  'faults/extras/rolling',
  'faults/extras/update-released',
  'integration/ops/backup',
  'faults/cell',
  'integration/files/disks',
  'integration/mesh/recovery-page',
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
