import type { Cases, Scene } from '../scene.ts'

const program = (scene: Scene): Promise<string> =>
  scene.file('export default () => { console.error("noted"); return 42 }')

async function finished(scene: Scene): Promise<string[]> {
  return [JSON.parse(await scene.did('job', 'run', await program(scene), '--json')).id]
}

export const CASES: Cases = {
  'job run': { args: async (scene) => [await program(scene)], says: /42/, has: 'result' },
  'job plan': { args: async (scene) => [await program(scene)], says: /would run on/, has: 'nodes' },
  'job ls': { args: (scene) => finished(scene).then(() => []), says: /done/, has: 'state' },
  'job status': { args: finished, says: /done/, has: 'state' },
  'job logs': { args: finished, says: /noted\n42/, has: 'stderr' },
  'job cancel': {
    args: async (scene) => [await scene.did('job', 'run', await program(scene), '--label', 'no=where', '-d')],
    says: /is cancelled/,
    has: 'state',
  },
  'job new': { args: async (scene) => [await scene.file()], says: /wrote/, has: 'file' },
}
