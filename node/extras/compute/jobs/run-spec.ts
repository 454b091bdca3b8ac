import { buffer } from 'node:stream/consumers'
import { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { decodeNode, list, readFile, type GetBlock } from '../../../files/content/index.ts'
import type { InputEntry, Outcome, RunOptions, Sandbox, Source } from '../sandbox/index.ts'
import { MAX_PROGRAM_BYTES, seedOf, type Spec } from './spec.ts'

const MAX_DIRECTORY_ENTRIES = 100_000
/** A few blocks can repeat a long name, link target or inline CID in every entry, and the node holds the whole list. */
const MAX_DIRECTORY_CHARACTERS = 32_000_000

interface ContentSource extends Source {
  entry(name: string, cid: string): Promise<InputEntry>
}

function sourceOf(get: GetBlock, program: string, signal: AbortSignal): ContentSource {
  async function entry(name: string, ref: string): Promise<InputEntry> {
    const cid = CID.parse(ref)
    const node = decodeNode(cid, await get(cid, signal))
    if (node.type === 'symlink') return { name, ref, type: 'symlink', size: 0, target: node.target }
    return 'size' in node ? { name, ref, type: 'file', size: node.size } : { name, ref, type: 'directory', size: 0 }
  }
  const read: Source['read'] = (ref, offset, length) =>
    buffer(readFile(CID.parse(ref), { get, signal, offset, length }))
  return {
    entry,
    read,
    program: () => read(program, 0, MAX_PROGRAM_BYTES),
    async list(ref) {
      const entries: InputEntry[] = []
      let characters = 0
      for await (const { name, cid, type, size } of list(CID.parse(ref), { get, signal })) {
        if (entries.length === MAX_DIRECTORY_ENTRIES)
          throw new RangeError(`an input directory has more than ${MAX_DIRECTORY_ENTRIES} entries`)
        const found: InputEntry = type === 'symlink' ? await entry(name, cid) : { name, type, size, ref: cid }
        characters += name.length + cid.length + (found.target?.length ?? 0)
        if (characters > MAX_DIRECTORY_CHARACTERS)
          throw new RangeError('the names and links of an input directory take more than 32 MB')
        entries.push(found)
      }
      return entries
    },
  }
}

/** Runs a job. Only the blocks that the program reads are fetched. */
export async function runSpec(
  { get, sandbox }: { get: GetBlock; sandbox: Sandbox },
  spec: Spec,
  options: Omit<RunOptions, 'source'>,
  seed = seedOf(spec),
): Promise<Outcome> {
  const over = new AbortController()
  const source = sourceOf(get, spec.program, anySignal([options.signal, over.signal]))
  try {
    const [program, stdin, ...inputs] = await Promise.all([
      source.entry('', spec.program),
      spec.stdin === undefined ? undefined : source.entry('', spec.stdin),
      ...Object.entries(spec.inputs).map(([name, cid]) => source.entry(name, cid)),
    ])
    if (program.type !== 'file' || program.size > MAX_PROGRAM_BYTES)
      return { cause: 'invalid', message: 'the program must be a file of at most 64 MiB' }
    if (stdin !== undefined && stdin.type !== 'file') return { cause: 'invalid', message: 'stdin must be a file' }
    const { args, env, memoryBytes, outputBytes, fuel } = spec
    const task = { programKey: spec.program, args, env, stdin, inputs, memoryBytes, outputBytes, fuel, seed }
    return await sandbox.run(task, { ...options, source })
  } catch (error) {
    options.signal.throwIfAborted()
    return { cause: codeOf(error) === 'E_NOT_UNIXFS' ? 'invalid' : 'input', message: messageOf(error) }
  } finally {
    over.abort()
  }
}
