import { MAX_NODES, queryMesh, type QueryRow } from './routes.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import { widthOf, type Io } from '../../base/cli/io.ts'
import { examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeFlags } from '../../base/cli/route-verb.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { isNamed } from '../../../protocols/shared/content-path.ts'
import { getName } from '../../files/names/index.ts'
import { contentMeant } from '../../files/pins/index.ts'
import { queryHeader, queryLine } from './rows.ts'
import { QuerySums } from './sums.ts'
import { MAX_LISTED_PEERS } from '../../mesh/network/index.ts'
import { declaredTable } from '../../base/host/catalog.ts'

type Params = GivenParams<typeof queryMesh>

const FLAGS = {
  peer: { value: 'id' },
  cell: { value: 'name' },
  from: { value: 'height' },
  after: { value: 'cursor' },
  afterNode: { value: 'cursor' },
}

export const register: Register = (program, io) => {
  const command = program
    .command('query')
    .description('query members of the mesh; a member that does not answer is listed with its error')
    .option('--sum', 'ask all members, sum their answers by cell, and name those that fail or differ')
  longFlag(command, io)
  const paramsOf = routeFlags(command, queryMesh, { arguments: ['what', 'cid'], flags: FLAGS })
  command.action(async (...given: unknown[]) => {
    const client = createClient(io)
    const typed = paramsOf(given)
    refuseForeign(typed, command.opts().sum === true)
    const cid = typed.cid === undefined ? undefined : await cidMeant(client, typed.cid)
    const params = { ...typed, cid }
    if (command.opts().sum !== true) return printRows(io, params, client.rows(queryMesh, params))
    const sums = new QuerySums(params.what)
    // Only the rows of a page name their cells.
    for await (const row of client.rows(queryMesh, { nodes: MAX_NODES, ...params })) sums.add(row)
    await io.document(sums.document(), (width) => sums.text(width))
  })
  examples(
    command,
    'kairos query status --all',
    'kairos query status --cell alpha',
    'kairos query status --sum',
    'kairos query status --all --nodes 50',
    'kairos query coherence --all --json',
    'kairos query pins --all --limit 10',
    'kairos query epochs --all --json',
  )
}

/** A table of the whole mesh ends after some nodes, and sums of all nodes follow it. JSON always has every row. */
async function printRows(io: Io, { what, cell, nodes }: Params, rows: AsyncIterable<QueryRow>): Promise<void> {
  const sums = io.flags.json || (cell ?? nodes) !== undefined ? undefined : new QuerySums(what)
  let header = io.flags.json ? '' : `${queryHeader(what, widthOf(io))}\n`
  // A query that is refused has no table.
  const head = async () => {
    if (header !== '') await io.write(header)
    header = ''
  }
  let isSummed = false
  for await (const row of rows) {
    await head()
    sums?.add(row)
    if (isSummed) continue
    isSummed = sums !== undefined && sums.nodes > MAX_LISTED_PEERS + 1
    if (isSummed) io.note('The remaining nodes are not listed. The sums of all nodes follow.')
    else await io.row(row, (width) => queryLine(what, row, width))
  }
  await head()
  if (isSummed) await io.write(`\n${sums!.text(widthOf(io))}\n`)
}

/** Resolves names locally, because other nodes may not know them. */
async function cidMeant(client: Client, text: string): Promise<string> {
  const path = await contentMeant(client, text)
  return isNamed(path) ? (await client.ask(getName, { name: path })).cid : path
}

function refuseForeign(params: Params, isSummed: boolean): void {
  const { what, peer, all, cell, nodes, afterNode, cid, history, limit, after, from } = params
  const wide = { '--all': all, '--cell': cell, '--nodes': nodes, '--after-node': afterNode, '--sum': isSummed }
  const flag = Object.entries(wide).find(([, value]) => value)?.[0]
  if (flag !== undefined && peer !== undefined)
    throw new CodedError('E_USAGE', `${flag} and --peer do not go together`, {
      hint: 'ask one member, or the whole mesh',
    })
  const given = { 'a CID': cid, '--history': history, '--limit': limit, '--after': after, '--from': from }
  const own = (declaredTable('queries')[what]?.params ?? []).map((name) => (name === 'cid' ? 'a CID' : `--${name}`))
  const foreign = Object.entries(given).find(([name, value]) => value !== undefined && !own.includes(name))
  if (foreign === undefined) return
  const hint =
    own.length === 0
      ? `${what} takes only the flags that choose members, such as --peer, --all, --cell and --nodes`
      : `with ${what} go ${own.join(', ')}`
  throw new CodedError('E_USAGE', `${foreign[0]} says nothing about ${what}`, { hint })
}
