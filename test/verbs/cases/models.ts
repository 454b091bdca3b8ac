import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { tinyLlama } from '../../helpers/compute/model-files.ts'
import { installFakeLlama } from '../../helpers/compute/model-servers.ts'
import { eventually } from '../../helpers/processes.ts'
import type { Cases, Scene } from '../scene.ts'

async function folder(scene: Scene, isEmbedding = false): Promise<string> {
  const path = await scene.file()
  await mkdir(path)
  await writeFile(join(path, 'tiny.gguf'), tinyLlama(path, { isEmbedding }))
  return path
}

async function added(scene: Scene, isEmbedding = false): Promise<string[]> {
  const name = scene.name()
  await scene.did('model', 'add', await folder(scene, isEmbedding), '--name', name)
  return [name]
}

/** Adds a model on a node of its own that has an engine. */
async function runnable(scene: Scene, last: string, isEmbedding = false): Promise<string[]> {
  scene.node = await scene.founder()
  await scene.stage.run(scene.node, { KAIROS_MODELS_LLAMA_PATH: await installFakeLlama(await scene.file()) })
  await eventually('the node leads', async () => (await scene.stage.kairos(scene.node, ['name', 'ls'])).code === 0)
  return [...(await added(scene, isEmbedding)), last]
}

export const CASES: Cases = {
  'model pull': { args: async (s) => [await folder(s)], says: /^added n\d+ \(gguf, F32/, has: 'manifest' },
  'model add': {
    args: async (s) => [join(await folder(s), 'tiny.gguf'), '--name', s.name()],
    says: /^added /,
    has: 'cid',
  },
  'model ls': { args: async (s) => (await added(s)).slice(1), says: /chat +gguf/, has: 'models' },
  'model show': { args: (s) => added(s), says: /^context: +256 tokens/m, has: 'manifest' },
  'model history': { args: (s) => added(s), says: /PINNED/, has: 'versions' },
  'model rm': { args: (s) => added(s), says: /^removed /, has: 'cid' },
  'model ps': { says: /ENGINES/, has: 'members' },
  'model quantize': { args: (s) => runnable(s, 'Q8_0'), says: /^updated .*Q8_0/, has: 'previous' },
  'model run': { args: (s) => runnable(s, 'hello there'), says: /^hello there$/m, has: 'text' },
  'model embed': { args: (s) => runnable(s, 'four', true), says: /^\[0\.5,4\]$/m, has: 'vectors' },
}
