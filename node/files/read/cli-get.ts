import { contentPath } from '../../../protocols/shared/content-path.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { contentToRead } from '../pins/index.ts'
import { getContent, readContent, extractTar } from '../content/index.ts'
import { isPipeOrDevice, isStdout, writeOutput } from '../../base/cli/output.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { createProgress } from '../../base/cli/progress.ts'
import { printable } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  const command = staleFlag(program.command('get <cid>'), io)
    .description(
      'save a file or directory (CID or CID/path) to disk; it is private unless it was added with --preserve-mode',
    )
    .option(
      '-o, --output <path>',
      'the output path, by default its name; - is stdout, where a directory is written as tar',
    )
    .option('--car', 'write one CAR file with all blocks')
    .action(async (text: string, { output, car }: { output?: string; car?: true }) => {
      const client = createClient(io)
      const path = await contentToRead(client, io, text)
      const target = output ?? nameOf(contentPath(text) ?? text.trimStart(), car)
      const progress = createProgress(io, 'received')
      const archive = () => progress.count(client.bytes(getContent, { path, car }))
      if (car !== undefined) await writeOutput(io, target, archive())
      else if (isStdout(target) || (await isPipeOrDevice(target)))
        await writeOutput(io, target, progress.count(fileOrTar(client, path)))
      else await extractTar(archive(), target, { mayBlock: true, isPrivate: true })
      progress.clear()
      if (!isStdout(target)) await io.document({ path, output: target }, () => `saved to ${printable(target)}`)
    })
  const cid = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
  examples(command, `kairos get ${cid} -o docs`, `kairos get ${cid} --car -o docs.car`)
}

async function* fileOrTar(client: Client, path: string): AsyncIterable<Uint8Array> {
  try {
    yield* client.bytes(readContent, { path })
  } catch (error) {
    if (codeOf(error) !== 'E_IS_DIRECTORY') throw error
    yield* client.bytes(getContent, { path })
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
