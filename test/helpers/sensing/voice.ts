import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'

export const FAKE_RATE = 16_000
/** The fake voice is silent for this many samples, and then hums for as many for each id of a phoneme. */
export const FAKE_STEP = 160

const RUNTIME = `
exports.Tensor = class { constructor(type, data) { this.data = data } }
const run = async ({ input, scales }) => {
  const length = Math.round((1 + input.data.length * scales.data[1]) * ${FAKE_STEP})
  return { output: { data: Float32Array.from({ length }, (_, at) => (at < ${FAKE_STEP} ? 0 : Math.cos(at / 8) / 2)) } }
}
exports.InferenceSession = { create: async () => ({ inputNames: ['input'], outputNames: ['output'], run }) }
`

async function write(path: string, content: string | Buffer, mode = 0o644): Promise<void> {
  await mkdir(dirname(path), { recursive: true })
  await writeFile(path, content, { mode })
}

/** Installs a stand-in for ONNX Runtime in the directory of a node. */
export async function installFakeRuntime(root: string): Promise<string> {
  const modules = join(root, 'engines/node_modules')
  for (const name of ['onnxruntime-node', '@huggingface/tokenizers'])
    await write(join(modules, name, 'package.json'), '{}')
  await write(join(modules, 'onnxruntime-node/index.js'), RUNTIME)
  return modules
}

/** Installs a stand-in for espeak-ng, whose phonemes are the letters of its input. @returns a PATH that has it */
export async function installFakeEspeak(folder: string): Promise<string> {
  await write(join(folder, 'espeak-ng'), "#!/bin/sh\ntr A-Z a-z | tr -d ',.;:!?'\n", 0o755)
  return folder + delimiter + process.env['PATH']
}

/** Writes a voice where Piper's repository has it. @returns the file of its weights */
export async function writeFakeVoice(folder: string, name = 'en_US-test-low', settings: object = {}): Promise<string> {
  const file = join(folder, 'en/en_US', name, 'low', `${name}.onnx`)
  const ids = Array.from('_^$ ,.?[abcdefghijklmnopqrstuvwxyz', (phoneme, id) => [phoneme, [id]])
  const usual = { audio: { sample_rate: FAKE_RATE }, phoneme_id_map: Object.fromEntries(ids) }
  await write(file, Buffer.from([0x08, 0x08, 0x3a, 0x00]))
  await write(`${file}.json`, JSON.stringify({ ...usual, ...settings }))
  await write(join(dirname(file), 'MODEL_CARD'), '# Model card\n\n* License: CC BY-NC 4.0\n')
  return file
}
