import type { Command } from 'commander'
import { existsSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import type { Io } from '../../../base/cli/io.ts'
import { countArgument, examples, listArgument } from '../../../base/cli/program.ts'
import { createProgress, createStatusLine, percent, rate } from '../../../base/cli/progress.ts'
import { routeFlags } from '../../../base/cli/route-verb.ts'
import { humanSize, printable } from '../../../base/cli/text.ts'
import { writeTar } from '../../../files/content/index.ts'
import { TAR_TYPE, type RowOf } from '../../../base/http/route.ts'
import { localModel } from './folder.ts'
import { sizeOf } from './manifest.ts'
import { addModel, pullModel, quantizeModel } from './routes.ts'
import { nameFrom, PULL_VOICE, type AddedModel, type PullProgress } from './schemas.ts'

interface AddFlags {
  name?: string
  file?: string
  task?: 'chat' | 'embedding'
  keep?: number
  share?: string[]
}

/** Adds the verbs that make a new version. */
export function registerWriting(model: Command, io: Io): void {
  const pull = addFlags(
    model.command('pull').description('download a model from Hugging Face, or copy it from a folder'),
  )
    .argument('<source>', 'OWNER/MODEL, or a folder')
    .option('--revision <revision>', 'a branch, tag or commit (default: main)')
    .option('-y, --yes', 'pull a gated or private model although it will be shared')
    .action((source: string, { yes, revision, ...flags }: AddFlags & { revision?: string; yes?: true }) =>
      existsSync(source) || /^\.{0,2}\//.test(source)
        ? add(io, source, flags)
        : pullFromHub(io, { source, revision, confirm: yes, ...flags }),
    )
  examples(
    pull,
    'kairos model pull Xenova/all-MiniLM-L6-v2 --name minilm',
    PULL_VOICE,
    'kairos model pull OWNER/MODEL-GGUF --file Q8_0 --keep 1',
  )
  const adding = addFlags(
    model.command('add').description('add a GGUF, ONNX or safetensors model from a file or a folder'),
  )
    .argument('<path>', 'the file or folder')
    .action((path: string, flags: AddFlags) => add(io, path, flags))
  examples(
    adding,
    'kairos model add ./smol-q8.gguf --name smol',
    'kairos model add ./smol-q8.gguf --name smol --share beta',
  )
  const quantize = model.command('quantize').description('make a smaller version of a GGUF model with llama-quantize')
  const paramsOf = routeFlags(quantize, quantizeModel, { arguments: ['model', 'type'] })
  quantize.action((...given: unknown[]) =>
    follow(io, createClient(io).rows(quantizeModel, paramsOf(given)), ({ file }) => `quantising ${file}`),
  )
  examples(quantize, 'kairos model quantize smol Q8_0', 'kairos model quantize smol Q4_K_M --name smol-q4')
}

function addFlags(command: Command): Command {
  return command
    .option('--name <name>', 'the name in the cell; an existing model gets a new version')
    .option('--file <file>', 'the variant: its file, or a part of the name such as Q8_0')
    .option('--task <task>', 'chat or embedding, if the files do not say so')
    .option('--keep <n>', 'how many earlier versions stay pinned, up to 9', countArgument(0, 9))
    .option(
      '--share <cells>',
      'let these other operators read it; `mesh` means all, and `none` ends that',
      listArgument,
    )
}

async function pullFromHub(
  io: Io,
  given: AddFlags & { source: string; revision?: string | undefined; confirm?: boolean | undefined },
): Promise<void> {
  const params = { ...given, endpoint: io.env['HF_ENDPOINT'] || undefined, token: io.env['HF_TOKEN'] || undefined }
  const started = performance.now()
  const text = ({ file, doneBytes, totalBytes, resumedBytes }: PullProgress): string => {
    const speed = humanSize(rate(Math.max(0, doneBytes - resumedBytes), started))
    return `pulled ${humanSize(doneBytes)} of ${humanSize(totalBytes)} (${percent(doneBytes, totalBytes)}), ${speed}/s, ${file}`
  }
  try {
    await follow(io, createClient(io).rows(pullModel, params), text)
  } catch (error) {
    if (codeOf(error) !== 'E_MODEL_CONFIRM' || io.stdin.isTTY !== true || io.flags.json !== undefined) throw error
    await confirm(io, `${given.source} is gated or private, and other operators will be able to read it.`)
    await pullFromHub(io, { ...given, confirm: true })
  }
}

async function follow(
  io: Io,
  rows: AsyncIterable<RowOf<typeof pullModel>>,
  text: (progress: PullProgress) => string,
): Promise<void> {
  const line = createStatusLine(io)
  let waitMs: number | undefined
  try {
    for await (const row of rows) {
      if (row.type !== 'progress') {
        line.clear()
        await report(io, row)
        continue
      }
      if (row.waitMs === undefined) line.show(() => printable(text(row)))
      else if (row.waitMs !== waitMs) {
        line.clear()
        io.note(`the hub limits the rate of requests, so the pull waits for ${Math.ceil(row.waitMs / 1000)} s`)
      }
      waitMs = row.waitMs
    }
  } finally {
    line.clear()
  }
}

async function add(
  io: Io,
  source: string,
  { file, task, keep, share, name = nameFrom(basename(resolve(source))) }: AddFlags,
): Promise<void> {
  const { files, others } = await localModel(source, { file, task })
  const bytes = files.reduce((sum, { size }) => sum + size, 0)
  const progress = createProgress(io, 'added')
  async function* entries() {
    for (const { path, size, content } of files)
      yield { type: 'file' as const, path, size, content: progress.count(content) }
  }
  const more = others.length > 5 ? ` and ${others.length - 5} more` : ''
  if (others.length > 0) io.note(printable(`left out: ${others.slice(0, 5).join(', ')}${more}`))
  try {
    for await (const row of createClient(io).upload(
      addModel,
      { name, bytes, task, keep, share },
      { type: TAR_TYPE, chunks: writeTar(entries()) },
    )) {
      progress.clear()
      await report(io, row)
    }
  } finally {
    progress.clear()
  }
}

async function report(io: Io, model: AddedModel): Promise<void> {
  const { name, cid, manifest, previous, unverified = [], resumedBytes = 0 } = model
  if (resumedBytes > 0) io.note(`continued after ${humanSize(resumedBytes)} that an earlier pull had downloaded`)
  if (unverified.length > 0) io.note(printable(`not verified, because the hub gave no hash: ${unverified.join(', ')}`))
  const facts = [manifest.format, manifest.quantisation, humanSize(sizeOf(manifest))].filter(Boolean).join(', ')
  const change = previous === null ? 'added' : previous === cid ? 'unchanged:' : 'updated'
  await io.document(model, () => (io.flags.quiet ? cid : printable(`${change} ${name} (${facts}) ${cid}`)))
}
