import { InvalidArgumentError } from 'commander'
import { MAX_NODES } from './endpoint.ts'
import { queryMesh } from './routes.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient, type Client } from '../../base/cli/client.ts'
import { widthOf, type Io } from '../../base/cli/io.ts'
import { examples, limitArgument, longFlag, repeatedArgument, type Register } from '../../base/cli/program.ts'
import { routeFlags } from '../../base/cli/route-verb.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { isNamed } from '../../../protocols/shared/content-path.ts'
import { getName } from '../../files/names/index.ts'
import { contentMeant } from '../../files/pins/index.ts'
import { showPeerOverview } from '../../mesh/network/index.ts'
import { showId } from '../../base/http/identity-routes.ts'
import { staysInCell } from '../../base/host/query-topic.ts'
import { fieldNamed } from './fields.ts'
import { Report } from './report.ts'
import { declaredTable } from '../../base/host/catalog.ts'

type Params = GivenParams<typeof queryMesh>

export interface Flags {
  partial?: true
  computeFor?: number
  peer?: string[]
  sum?: true
  watch?: true
  every: number
}

const FLAGS = {
  peer: { value: 'id' },
  cell: { value: 'name' },
  role: { value: 'roles' },
  label: { value: 'key=value' },
  where: { value: 'condition' },
  columns: { value: 'fields' },
  sort: { value: 'fields' },
  from: { value: 'height' },
  after: { value: 'cursor' },
  afterNode: { value: 'cursor' },
}
/** The values of these flags may contain commas. */
const REPEATED = ['--peer', '--label', '--where']
const SQL = 'sql'
/** The help shows these topics. The others serve the nodes themselves, and `query.topics` lists them. */
const FOR_PEOPLE = ['status', 'host', 'doctor', 'peers', 'pins', 'block', 'names', 'coherence', 'epochs', 'labels', SQL]
const CLEAR_SCREEN = '\u001b[H\u001b[2J'

export const register: Register = (program, io) => {
  const command = program
    .command('query')
    .description('query members of the mesh; a member that does not answer is listed with its error')
  const typedRoute = { ...queryMesh, params: queryMesh.params.omit({ peers: true, asText: true, withTime: true }) }
  const paramsOf = routeFlags(command, typedRoute, { arguments: ['what', 'cid'], flags: FLAGS })
  command.registeredArguments[0]!.choices(FOR_PEOPLE).argParser(topicArgument)
  command.registeredArguments[1]!.argParser(String).description += '; for sql, the statement'
  for (const option of command.options) if (REPEATED.includes(option.long!)) option.argParser(repeatedArgument)
  command
    .option('--sum', 'summarise the answers by cell, and name the nodes that fail, differ or are unhealthy')
    .option('--watch', 'ask again and again until interrupted')
    .option('--every <duration>', 'the pause between two rounds of --watch', limitArgument, 2)
    .option('--partial', 'for sql: succeed although some nodes gave no answer')
    .option('--compute-for <duration>', 'for sql: the limit on the time for computing (default: 10s)', limitArgument)
  longFlag(command, io)
  command.action(async (...given: unknown[]) => {
    const client = createClient(io)
    const flags = command.opts<Flags>()
    if (given[0] === SQL) {
      const { what: _what, ...params } = withPeers(paramsOf(['status', undefined, ...given.slice(2)]), flags)
      const { printSql } = await import('./cli-sql.ts')
      const note = (what: string) => noteOtherCells(io, client, { ...params, what, all: true }, flags)
      const ask = (to: Io): Promise<void> =>
        printSql(to, client, { statement: given[1] as string | undefined, params, flags, note })
      return flags.watch ? repeat(io, flags.every, ask) : ask(io)
    }
    const typed = { ...withPeers(paramsOf(given), flags), ...(flags.watch && { withTime: true }) }
    refuseForeign(typed, flags)
    const params = { ...typed, cid: typed.cid === undefined ? undefined : await cidMeant(client, typed) }
    const ask = (to: Io): Promise<void> => askOnce(to, client, params, flags)
    if (!io.flags.json) await noteOtherCells(io, client, params, flags)
    await (flags.watch ? repeat(io, flags.every, ask) : ask(io))
  })
  examples(
    command,
    'kairos query status --all',
    'kairos query status --cell alpha',
    'kairos query status --sum',
    'kairos query status --all --where ready=no',
    'kairos query host --role full --sort -quota-used --columns free,quota-used,load',
    'kairos query doctor --all',
    'kairos query pins --all --where status=pin_error',
    'kairos query coherence --all --json',
    'kairos query host --all --sort -disk --top 5',
    `kairos query sql 'SELECT node, disk, free FROM host ORDER BY disk DESC LIMIT 5'`,
    `kairos query sql 'SELECT cell, sum(free) / 1e9 AS free_gb FROM host GROUP BY cell'`,
    `kairos query sql 'SELECT version, count(*) AS nodes FROM status GROUP BY version'`,
    `kairos query sql "SELECT node, count(*) AS open FROM pins WHERE status != 'pinned' GROUP BY node"`,
    `kairos query sql 'SELECT h.node, load, why FROM host h JOIN status USING (node_id) WHERE NOT ready'`,
  )
}

function topicArgument(text: string): string {
  if (text === SQL || Object.hasOwn(declaredTable('queries'), text)) return text
  throw new InvalidArgumentError(`Allowed choices are ${FOR_PEOPLE.join(', ')}.`)
}

/** One name alone is dialled directly. Anything else chooses among the members. */
function withPeers({ peer: _peer, ...params }: Params, { peer, sum }: Flags): Params {
  if (peer === undefined) return params
  const isAlone = peer.length === 1 && (sum ?? params.cell ?? params.nodes ?? params.afterNode) === undefined
  return isAlone ? { ...params, peer: peer[0] } : { ...params, peers: peer }
}

/** Says so if a question to all leaves out other cells. A token may be unable to see whether there are any. */
async function noteOtherCells(io: Io, client: Client, params: Params, { peer, sum }: Flags): Promise<void> {
  const { what, all, cell, role, label, nodes } = params
  const isToAll = (all || undefined) ?? sum ?? role ?? label ?? nodes ?? what === 'block'
  if (!isToAll || (peer ?? cell) !== undefined || !staysInCell(declaredTable('queries')[what]!)) return
  const [{ cells }, self] = await Promise.all([client.ask(showPeerOverview, { limit: 1 }), client.ask(showId)]).catch(
    () => [{ cells: [] }, undefined] as const,
  )
  if (cells.some((one) => one.cell !== self?.cell))
    io.note(`Only the cell ${self!.cell} is asked, because other cells tell only what they share.`)
}

async function askOnce(io: Io, client: Client, params: Params, flags: Flags): Promise<void> {
  const { what, columns, limit, after, where } = params
  if (flags.sum) {
    const isWhole = declaredTable('queries')[what]?.cursor !== undefined && (limit ?? after) === undefined
    // Only the rows of a page name their cells.
    const asked = isWhole ? { ...params, allRows: true } : params
    return new Report(io, asked).printSums(client.rows(queryMesh, { nodes: MAX_NODES, ...asked }))
  }
  const fields = columns?.map((name) => fieldNamed(what, name))
  const report = new Report(io, params)
  await report.printRows(client.rows(queryMesh, { ...params, columns: io.flags.json ? columns : undefined }), fields)
  if (what === 'pins' && params.all && (params.cid ?? where) === undefined && !io.flags.json)
    io.note('A node that holds no pin has no row.')
  if (!report.isEmpty || flags.watch) return
  const { all, cell, role, label, nodes, afterNode } = params
  const isLocal = (flags.peer ?? all ?? cell ?? role ?? label ?? nodes ?? afterNode) === undefined
  if (what === 'block' && where === undefined) io.note('None of the asked nodes holds the block.')
  else if (isLocal && what !== 'block' && where) io.note('No row of this node matches; --all asks the whole mesh.')
  else if (where ?? role ?? label ?? what === 'labels') io.note('Nothing matches.')
}

/** A terminal shows each round in place once it is complete. Elsewhere the rounds follow each other. */
async function repeat(io: Io, everySeconds: number, ask: (io: Io) => Promise<void>): Promise<never> {
  const isInPlace = io.stdout.isTTY === true && !io.flags.json
  for (;;) {
    let screen = ''
    const write = async (text: string | Uint8Array): Promise<void> => void (screen += `${text}`.replace(/\n?$/, '\n'))
    const print: Io['row'] = (_value, text) => write(text(widthOf(io)))
    const buffer: Io = Object.assign(Object.create(io), { write, row: print, document: print, stderr: { write } })
    try {
      // Each sum takes one line of JSON, as any other stream does.
      await ask(isInPlace ? buffer : Object.assign(Object.create(io), { document: io.row }))
    } finally {
      if (screen !== '' && !io.signal.aborted) await io.write(`${CLEAR_SCREEN}${screen}`)
    }
    await sleep(everySeconds * 1000, io.signal)
  }
}

/** Resolves names locally, because other nodes may not know them. The node itself resolves the path to a block. */
async function cidMeant(client: Client, { what, cid = '' }: Params): Promise<string> {
  const path = await contentMeant(client, cid)
  return isNamed(path) && what !== 'block' ? (await client.ask(getName, { name: path })).cid : path
}

function refuseForeign(params: Params, { peer, sum, partial, computeFor }: Flags): void {
  if (partial ?? computeFor) throw usage('--partial and --compute-for apply only to sql', 'leave them out')
  const { what, all, cid, history, limit, after, from, allRows, columns, sort } = params
  if (all && peer) throw usage('--all and --peer cannot be combined', 'ask some members, or the whole mesh')
  if (sum && (columns ?? sort ?? params.top))
    throw usage('--sum cannot be combined with --columns, --sort or --top', 'leave out --sum to get a table')
  if (allRows && limit) throw usage('--all-rows and --limit cannot be combined', 'ask for all rows, or for one page')
  if (what === 'block' && cid === undefined)
    throw usage('the topic block needs a CID', kairos('query block CID[/path]', ''))
  const given = { 'a CID': cid, '--history': history, '--limit': limit, '--after': after, '--from': from }
  const { params: names = [], cursor } = declaredTable('queries')[what] ?? {}
  const own = [...names.map((name) => (name === 'cid' ? 'a CID' : `--${name}`)), ...(cursor ? ['--all-rows'] : [])]
  const foreign = Object.entries({ ...given, '--all-rows': allRows }).find(
    ([name, value]) => value !== undefined && !own.includes(name),
  )
  if (foreign === undefined) return
  const hint =
    own.length === 0
      ? `${what} takes only the flags that choose members and rows, such as --peer, --all, --cell and --where`
      : `the topic ${what} takes ${own.join(', ')}`
  throw usage(`${foreign[0]} does not apply to the topic ${what}`, hint)
}

function usage(message: string, hint: string): CodedError {
  return new CodedError('E_USAGE', message, { hint })
}
