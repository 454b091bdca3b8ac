import { contentPath } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { createClient, preferSocket, type Client } from '../../base/cli/client.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { atFlag, contentToRead } from '../pins/index.ts'
import { CAT, GET, type getContent, type readContent } from '../content/index.ts'
import { isPipeOrDevice, isStdout, writeOutput } from '../../base/cli/output.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { createProgress, createStatusLine, type Progress } from '../../base/cli/progress.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import type { Io } from '../../base/cli/io.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { getTree, keeperOf, progressText, updateTree, type TreeProgress } from '../trees/index.ts'

/** The user must look at each file that an update has kept, so many are named. */
const MAX_KEPT_NAMED = 100

interface Flags {
  output?: string
  car?: true
  update?: true
  from?: string
  at?: string
}

export const register: Register = (program, io) => {
  const command = atFlag(staleFlag(program.command('get <cid>'), io))
    .description(
      'save a file or directory (a CID or a name, with a path below it) to disk; it is private unless it was added with --preserve-mode',
    )
    .option(
      '-o, --output <path>',
      'the output path, by default its name; - is stdout, where a directory is written as tar',
    )
    .option('--car', 'write one CAR file with all blocks')
    .option('--update', 'bring an existing copy to this version; files that were changed there stay as they are')
    .option('--from <version>', 'with --update: the version that the copy has, if this user’s `get` has not written it')
    .action(async (text: string, { output, car, update, from, at }: Flags) => {
      if (update && (car !== undefined || isStdout(output ?? '.') || output === ''))
        throw new CodedError('E_USAGE', '--update needs a file or directory, and cannot write a CAR file or stdout')
      if (from !== undefined && !update) throw new CodedError('E_USAGE', '--from needs --update')
      const client = createClient(io)
      const path = await contentToRead(client, io, text, at)
      const target = output ?? nameOf(contentPath(text) ?? text.trimStart(), car)
      if (update)
        return updateCopy(io, client, { stored: path, target, from: from && (await contentToRead(client, io, from)) })
      const progress = createProgress(io, 'received')
      if (car !== undefined)
        await writeOutput(io, target, progress.count(client.bytes<typeof getContent>(GET, { path, car })))
      else if (isStdout(target) || (await isPipeOrDevice(target)))
        await writeOutput(io, target, progress.count(fileOrTar(client, path)))
      else await save(io, path, target, progress)
      progress.clear()
      if (!isStdout(target)) await io.document({ path, output: target }, () => `saved to ${printable(target)}`)
    })
  const cid = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
  examples(
    command,
    `kairos get ${cid} -o docs`,
    'kairos get @survey -o survey --update',
    `kairos get ${cid} --car -o docs.car`,
  )
}

async function save(io: Io, path: string, target: string, progress: Progress): Promise<void> {
  await preferSocket(io, (client, isOnSocket) => {
    const archive = (offer = {}) =>
      progress.count(client.bytes<typeof getContent>(GET, { path, cids: true, ...offer }, { isLent: true }))
    return getTree(keeperOf(io), isOnSocket && io.peer === undefined ? archive : archive(), target, {
      mayBlock: 'always',
      hint: 'choose another place with -o, or bring it to this version with --update',
      onPlaced: progress.add,
    })
  })
}

async function updateCopy(io: Io, client: Client, options: Parameters<typeof updateTree>[1]): Promise<void> {
  const line = createStatusLine(io)
  const report = (progress: TreeProgress): void => line.show(() => progressText(progress))
  const context = { client, keeper: keeperOf(io), signal: io.signal, report }
  let needsFrom = false
  const onUnrecorded = (): void => void (needsFrom = options.from === undefined)
  const update = await updateTree(context, { ...options, onUnrecorded }).finally(line.clear)
  const { added, changed, removed, unchanged, kept, localOnly } = update
  const output = options.target
  const counts = `${added} added, ${changed} changed, ${removed} removed, ${unchanged} unchanged`
  const text = () => `${kept.length > 0 ? 'partly updated' : 'updated'} ${printable(output)}: ${counts}`
  await io.document({ path: options.stored, output, ...update }, text)
  if (localOnly.length > 0) io.note(printable(`not part of this version, and left alone: ${someOf(localOnly)}`))
  if (kept.length === 0) return
  io.exitCode = EXIT.refused
  const names = someOf(
    kept.map((path) => path || output),
    kept.length,
    MAX_KEPT_NAMED,
  )
  io.stderr.write(`warning: these files may hold your own work, so they were kept: ${printable(names)}\n`)
  io.note('To take the version’s files instead, move these away and run the command again.')
  if (needsFrom)
    io.note(printable(`No get has written ${output}. If it holds a stored version, name that version with --from.`))
}

async function* fileOrTar(client: Client, path: string): AsyncIterable<Uint8Array> {
  try {
    yield* client.bytes<typeof readContent>(CAT, { path })
  } catch (error) {
    if (codeOf(error) !== 'E_IS_DIRECTORY') throw error
    yield* client.bytes<typeof getContent>(GET, { path })
  }
}

function nameOf(path: string, car: true | undefined): string {
  // The `@` of a name such as `@site` is not part of the file's name.
  const name =
    path
      .replace(/^@|\/+$/g, '')
      .split('/')
      .at(-1) || path
  if (car !== undefined) return `${name}.car`
  return isStdout(name) ? `./${name}` : name
}
