// A removal is an entry in a built-in space, so it is signed, stored and compared like any other entry.
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { definitionCodec, type SpaceDefinition } from '../../../../protocols/registers/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { bodyOf, fromHex, idOf, signEntry, toHex, type Entry } from './entry.ts'

export const REMOVALS_ID = idOf('kairos/register-removals/1')

/** A space that is created again after its removal has the next generation, so the old entries do not fit it. */
export function spaceIdOf({ name, writers }: SpaceDefinition, generation = 0): string {
  return idOfGeneration(idOf(definitionCodec.encode({ name, writers })), generation)
}

export function idOfGeneration(first: string, generation: number): string {
  return generation === 0 ? first : idOf(`${first}/${generation}`)
}

export function signRemoval(
  key: Ed25519PrivateKey,
  { name, writers, generation }: SpaceDefinition & { generation: number },
  now: number,
): Promise<Entry> {
  const value = toHex(definitionCodec.encode({ name, writers }))
  return signEntry(key, {
    space: fromHex(REMOVALS_ID),
    writer: key.publicKey.raw,
    counter: generation + 1,
    time: Math.max(1, Math.floor(now)),
    weight: 1,
    rule: null,
    writes: [{ key: spaceIdOf({ name, writers }, generation), value, seen: [] }],
  })
}

/** Returns the definition of the space that an entry removes. @throws {CodedError} E_FRAME_* */
export function removedBy(entry: Entry): SpaceDefinition {
  const { writes, counter } = bodyOf(entry)
  const { key, value, seen } = writes[0]!
  const bytes = fromHex(value ?? '')
  const definition = definitionCodec.decode(bytes)
  if (writes.length > 1 || seen.length > 0 || toHex(bytes) !== value || key !== spaceIdOf(definition, counter - 1))
    throw new CodedError('E_FRAME_MALFORMED', 'a removal does not fit the space that it names')
  return definition
}

/** The writers may remove a space. When they have all left the mesh, each other cell may remove its own copies. */
export function mayRemove(node: NodeContext, peerId: string, { writers }: SpaceDefinition): boolean {
  const { membership, chain, network } = node
  const member = membership.member(peerId)
  if (member === undefined || member.allow?.includes('reg.write') === false) return false
  if (writers.includes(member.cell)) return true
  const present = [
    ...chain.state.operators,
    ...network.libp2p.getPeers().flatMap((peer) => membership.member(peer) ?? []),
  ]
  return member.cell === membership.self.cell && !present.some(({ cell }) => writers.includes(cell))
}
