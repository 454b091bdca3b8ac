import { queryMesh } from './routes.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import { widthOf } from '../../base/cli/io.ts'
import { examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeFlags } from '../../base/cli/route-verb.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { isNamed } from '../../../protocols/shared/content-path.ts'
import { getName } from '../../files/names/index.ts'
import { contentMeant } from '../../files/pins/index.ts'
import { queryHeader, queryLine } from './rows.ts'
import { declaredTable } from '../../base/host/catalog.ts'

type Params = GivenParams<typeof queryMesh>

const FLAGS = { peer: { value: 'id' }, cell: { value: 'name' }, from: { value: 'height' }, after: { value: 'cursor' } }

export const register: Register = (program, io) => {
  const command = program
    .command('query')
    .description('query members of the mesh; a member that does not answer is listed with its error')
  longFlag(command, io)
  const paramsOf = routeFlags(command, queryMesh, { arguments: ['what', 'cid'], flags: FLAGS })
  command.action(async (...given: unknown[]) => {
    const client = createClient(io)
    const typed = paramsOf(given)
    refuseForeign(typed)
    const cid = typed.cid === undefined ? undefined : await cidMeant(client, typed.cid)
    const params = { ...typed, cid }
    let header = io.flags.json ? '' : `${queryHeader(params.what, widthOf(io))}\n`
    // A query that is refused has no table.
    const head = async () => {
      if (header !== '') await io.write(header)
      header = ''
    }
    for await (const row of client.rows(queryMesh, params)) {
      await head()
      await io.row(row, (width) => queryLine(params.what, row, width))
    }
    await head()
  })
  examples(
    command,
    'kairos query status --all',
    'kairos query status --cell alpha',
    'kairos query coherence --all --json',
    'kairos query pins --all --limit 10',
    'kairos query epochs --all --json',
  )
}

/** Resolves names locally, because other nodes may not know them. */
async function cidMeant(client: Client, text: string): Promise<string> {
  const path = await contentMeant(client, text)
  return isNamed(path) ? (await client.ask(getName, { name: path })).cid : path
}

function refuseForeign({ what, peer, all, cell, cid, history, limit, after, from }: Params): void {
  if ((all === true || cell !== undefined) && peer !== undefined)
    throw new CodedError('E_USAGE', `${all === true ? '--all' : '--cell'} and --peer do not go together`, {
      hint: 'ask one member, or the whole mesh',
    })
  const given = { 'a CID': cid, '--history': history, '--limit': limit, '--after': after, '--from': from }
  const own = (declaredTable('queries')[what]?.params ?? []).map((name) => (name === 'cid' ? 'a CID' : `--${name}`))
  const foreign = Object.entries(given).find(([name, value]) => value !== undefined && !own.includes(name))
  if (foreign === undefined) return
  const hint = own.length === 0 ? `${what} takes --peer and --all only` : `with ${what} go ${own.join(', ')}`
  throw new CodedError('E_USAGE', `${foreign[0]} says nothing about ${what}`, { hint })
}
