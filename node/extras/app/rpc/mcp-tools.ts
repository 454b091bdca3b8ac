import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { MethodInfo } from './client/types.ts'

/** The tools that are offered by default, with descriptions for a reader who does not know Kairos. */
const USUAL: Readonly<Record<string, string>> = {
  status: 'Shows the state of this node, its cell (the group that agrees on data) and the mesh. Start here.',
  doctor: 'Runs the health checks of the node. Each finding that is not ok comes with its remedy.',
  members: 'Lists the members of the cell with their roles, and says which of them vote.',
  peers: 'Lists the nodes to which this node is connected.',
  query:
    'Asks nodes of the mesh. The topic (what) host gives disk, memory and load, doctor what is wrong, and block who holds a CID. Set all, role, label or peers to choose nodes, and where to filter rows. A node that does not answer is a row with an error.',
  'query.topics': 'Lists the topics of query, and the fields that its where, columns and sort accept.',
  search:
    'Finds files, names, glyphs and journal events from a question or words. Each hit has a snippet and an address; cat reads those that begin with a CID or @.',
  ls: 'Lists a stored directory. The path is a CID, CID/sub/path or @NAME.',
  cat: 'Reads a stored file. The path is a CID, CID/sub/path or @NAME. Use offset and length for a large file.',
  add: 'Stores a text as a file, pins it, and returns its CID. With pin set to false, it may be garbage collected.',
  pins: 'Lists the pins, which are the CIDs that the cell keeps replicated. Use limit and after to page.',
  'pins.status': 'Shows which members hold the content of one pin, and any errors.',
  'pins.add': 'Pins a CID, so that the cell fetches its content and keeps it replicated.',
  'pins.rm': 'Removes a pin. Its content may then be garbage collected.',
  names: 'Lists the names of the cell. A name is a mutable pointer to a CID.',
  'names.get': 'Returns the CID to which a name points.',
  'names.set': 'Points a name at a CID. With "was", it does so only if the name still points there.',
  'kv.get': 'Reads a key from the cell’s key-value store.',
  'kv.list': 'Lists the keys and values that begin with a prefix.',
  'kv.delete': 'Deletes keys from the cell’s key-value store.',
  'kv.put': 'Writes a key in the cell’s key-value store.',
  journal: 'Lists entries of the node’s journal, which records events and calls that changed something.',
  coherence: 'Shows the current coherence of this node’s signal and of the mesh.',
}

export interface Choice {
  write?: true
  only?: string[]
}

export interface Tool {
  name: string
  description: string
  method: MethodInfo
  inputSchema: object
}

/** @throws {CodedError} E_USAGE if `only` names something that yields no tool, E_UNAUTHORIZED if there is no tool at all */
export function chooseTools(methods: readonly MethodInfo[], { write, only }: Choice): Tool[] {
  // Reads that need the `admin` policy return secrets, such as keys and the log.
  const possible = methods.filter(
    ({ isAllowed, isWrite, isAdmin, endless }) => isAllowed && endless !== true && (write || !(isWrite || isAdmin)),
  )
  for (const word of only ?? []) {
    if (possible.some((method) => isNamedBy(method, word))) continue
    const groups = [...new Set(possible.map(({ name }) => name.split('.')[0]))].sort().join(', ')
    const reason = methods.some((method) => isNamedBy(method, word))
      ? 'needs --write or a token with more rights, or is an endless stream'
      : 'is not a method or a group of methods'
    throw new CodedError('E_USAGE', `--only: ${word} ${reason}`, { hint: `choose from ${groups}` })
  }
  const chosen = possible.filter((method) =>
    only === undefined ? Object.hasOwn(USUAL, method.name) : only.some((word) => isNamedBy(method, word)),
  )
  // A token for one purpose may allow none of the usual tools.
  const offered = chosen.length > 0 ? chosen : possible.filter((method) => !isNamedBy(method, 'tokens'))
  if (offered.length > 0) return offered.map(toolOf)
  throw new CodedError('E_UNAUTHORIZED', 'the token allows no tool', { hint: 'add --write, or use another token' })
}

function isNamedBy({ name }: MethodInfo, word: string): boolean {
  const dotted = word.replaceAll('_', '.')
  return name === dotted || name.startsWith(`${dotted}.`)
}

function toolOf(method: MethodInfo): Tool {
  // Zod writes formats that JSON Schema does not define, and some assistants refuse a tool that has one.
  const text = JSON.stringify(method.params, (key, value) =>
    key === 'format' && typeof value === 'string' ? undefined : value,
  )
  const schema = JSON.parse(text) as { properties?: Record<string, object> }
  const properties = { ...schema.properties }
  if (typeof method.endless === 'string') delete properties[method.endless]
  if (method.isUpload) properties['body'] = { type: 'string', description: 'The text to upload' }
  return {
    // Many assistants allow no dots in the name of a tool.
    name: method.name.replaceAll('.', '_'),
    description: USUAL[method.name] ?? method.summary ?? method.name,
    method,
    inputSchema: { ...schema, type: 'object', properties },
  }
}
