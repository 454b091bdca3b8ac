import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readBounded } from '../../mesh/chain/index.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { counted } from '../../base/cli/text.ts'
import { contentPath } from '../../../protocols/shared/content-path.ts'
import { staleFlag } from '../../base/cli/stale.ts'
import { writeOutput } from '../../base/cli/output.ts'
import { MAX_RECORD_BYTES } from './ipns/record.ts'
import { importName, publishName, readNameKey, readNameRecord, unpublishName } from './routes.ts'
import { plainName } from '../pins/index.ts'

const IPNS = '/ipns/k51qzi5uqu5djmw2yvf8kk5cdjc1ddc00o4d5sjwi6f79xzcay9j3gkddw5uu4'

/** Adds the IPNS subcommands to the verb `name`. */
export function registerIpns(name: Command, io: Io): void {
  routeVerb(name, io, publishName, {
    description:
      'publish a name over IPNS, so that nodes outside the cell can follow it; the record is renewed automatically',
    flags: { key: { value: 'file' } },
    examples: ['kairos name publish site'],
    meant: async ({ name, key }) => ({
      name: ownName(name),
      ...(key !== undefined && { key: await base64Of(key, KEY_FILE, io.signal) }),
    }),
    text: ({ name: called, ipns, cid, holders }) => {
      if (holders > 0)
        io.note(`${cid} is published, and its record has reached ${counted(holders, 'other node')} of the mesh`)
      else io.note(`${cid} is published. Other cells get the record if ${called} is shared with them, or is public.`)
      io.note('Outside the mesh, the gateway and the public peer serve the name if its content is public.')
      return ipns
    },
  })
  routeVerb(name, io, unpublishName, {
    examples: ['kairos name unpublish site'],
    meant: async (given) => ({ ...given, name: ownName(given.name) }),
    text: ({ name, ipns }) => `${name} is no longer published as ${ipns}`,
  })
  routeVerb(name, io, importName, {
    name: 'import',
    flags: { record: { value: 'file' } },
    description: 'make a name follow someone else’s IPNS name, until you run `name set` for it',
    examples: [`kairos name import ${IPNS} docs`],
    meant: async ({ record, ...given }) => ({
      ...given,
      name: plainName(given.name),
      ...(record !== undefined && { record: await base64Of(record, RECORD_FILE, io.signal) }),
    }),
    text: ({ name, cid, was, follows }) =>
      `${name} is ${cid}, and follows ${follows.ipns}${was === null || was === cid ? '' : `\nbefore it was ${was}`}`,
  })
  registerRecord(name, io)
  registerKey(name, io)
}

function registerRecord(name: Command, io: Io): void {
  const command = name
    .command('record <name>')
    .description('export the IPNS record of a published name or of /ipns/…, for Kubo’s `ipfs routing put`')
    .requiredOption('-o, --output <file>', 'a new file, or - for stdout')
    .action(async (asked: string, { output }: { output: string }) => {
      const chunks = createClient(io).bytes(readNameRecord, { name: plainName(asked) })
      if (!(await writeOutput(io, output, chunks))) return
      await io.document({ name: asked, output }, () => `saved to ${output}`)
    })
  examples(command, 'kairos name record site -o site.ipns-record')
}

function registerKey(name: Command, io: Io): void {
  const command = name
    .command('key <name>')
    .description(
      'export the private key of a published name, for a backup or for Kubo; anyone who has it can publish the name',
    )
    .requiredOption('-o, --output <file>', 'a new file (0600), or - for stdout')
    .action(async (asked: string, { output }: { output: string }) => {
      const chunks = createClient(io).bytes(readNameKey, { name: plainName(asked) })
      if (!(await writeOutput(io, output, chunks, { mode: 0o600 }))) return
      await io.document({ name: asked, output }, () => `saved to ${output}: keep it secret`)
    })
  examples(staleFlag(command, io), 'kairos name key site -o site.key')
}

interface Kind {
  what: string
  maxBytes: number
  /** The command that writes such a file. */
  from: string
}

const RECORD_FILE = {
  what: 'IPNS record',
  maxBytes: MAX_RECORD_BYTES,
  from: `${kairos('name record')} or \`ipfs routing get\``,
}
const KEY_FILE = { what: 'ed25519 key', maxBytes: 128, from: `${kairos('name key')} or \`ipfs key export\`` }

async function base64Of(file: string, { what, maxBytes, from }: Kind, signal: AbortSignal): Promise<string> {
  const hint = `give a file that ${from} wrote`
  const bytes = await readBounded(file, hint, signal)
  if (bytes.length <= maxBytes) return Buffer.from(bytes).toString('base64')
  throw new CodedError('E_INVALID_INPUT', `${file} is not a valid ${what}: it is longer than ${maxBytes} bytes`, {
    hint,
  })
}

/** `ipfs name publish` takes a CID, and publishes it under the key of the node. */
function ownName(text: string): string {
  if (contentPath(text) === undefined) return plainName(text)
  throw new CodedError(
    'E_USAGE',
    'only a name can be published, not a CID, because the IPNS address follows the name',
    {
      hint: `run ${kairos(`name set site ${text}`)}, then ${kairos('name publish site')}`,
    },
  )
}
