import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Disk } from './disk.ts'
import { watchProcess } from './engines/engine.ts'
import { weightsOf, type Installed } from './engines/installed.ts'
import { LLAMA_ADVICE, spawnLlama } from './engines/llama.ts'
import { formatOf } from './formats/paths.ts'
import type { Registry } from './registry.ts'
import type { quantizeModel } from './routes.ts'

/** Runs llama-quantize on this node, and adds the result with the original as its parent. */
export async function quantize(
  { registry, disk, installed }: { registry: Registry; disk: Disk; installed: Installed },
  params: ParamsOf<typeof quantizeModel>,
  signal: AbortSignal,
) {
  const [parent, type] = [await registry.get(params.model, signal), params.type.toUpperCase()]
  const { format, task, source, revision, licence, quantisation, files } = parent.manifest
  const { name = parent.name } = params
  if (format !== 'gguf')
    throw new CodedError('E_MODEL_INPUT', `${parent.name} is stored as ${format}, and only GGUF can be quantised`, {
      hint: 'convert it with convert_hf_to_gguf.py of llama.cpp, or pull a quantised variant with --file',
    })
  if (/^[IT]?Q/.test(quantisation ?? ''))
    throw new CodedError('E_MODEL_INPUT', `${parent.name} is already quantised as ${quantisation}`, {
      hint: `quantise its F32, F16 or BF16 version, which ${kairos('model history')} may list`,
    })
  const program = installed.llama('llama-quantize')
  if (program === undefined)
    throw new CodedError('E_NO_ENGINE', 'this node has no llama-quantize', { hint: LLAMA_ADVICE })
  await registry.catalog.prepare(name)
  const directory = await disk.path('temporary', randomUUID())
  const copy = await disk.copy(parent, signal)
  try {
    const output = join(directory, 'model.gguf')
    await mkdir(directory, { recursive: true })
    await run(program, [join(copy.directory, weightsOf(parent)), output, type], signal)
    const { size } = await stat(output)
    const others = Object.entries(files).filter(([path]) => formatOf(path) === undefined && path !== 'SHA256SUMS')
    const contents = function* () {
      for (const [path, file] of others) yield { path, ...file, content: registry.read(parent, path, signal) }
      yield { path: 'model.gguf', size, content: createReadStream(output) as AsyncIterable<Uint8Array> }
    }
    // Quantising loses precision, so the original stays pinned unless the user says otherwise.
    const next = name === parent.name && {
      was: parent.cid,
      keep: params.keep ?? Math.max(1, registry.catalog.keepOf(name)),
    }
    const about = { task, source, revision, licence, parent: parent.cid }
    return await registry.add({ name, files: contents(), about, keep: params.keep, ...next }, signal)
  } finally {
    copy.release()
    await rm(directory, { recursive: true, force: true })
  }
}

async function run(program: string, args: string[], signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const child = spawnLlama(program, args)
  const kill = (): void => void child.kill('SIGKILL')
  signal.addEventListener('abort', kill)
  const ending = await watchProcess(child, 'llama-quantize')
  signal.removeEventListener('abort', kill)
  signal.throwIfAborted()
  if (child.exitCode === 0) return
  // oxlint-disable-next-line kairos/no-english-match -- the text is from llama.cpp
  if (!/invalid ftype/.test(ending.message)) throw ending
  throw new CodedError('E_MODEL_INPUT', `llama-quantize does not know the type ${args.at(-1)}`, {
    hint: 'the usual types are Q8_0, Q6_K, Q5_K_M and Q4_K_M',
  })
}
