import { MAX_KEY_CHARS, type SpaceDefinition } from '../../../../protocols/registers/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Audience } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ndjson } from '../../../base/http/answer.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { demand, mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { checkShare, recordShare } from '../../../mesh/shares/index.ts'
import { checkValues } from '../schemas/index.ts'
import { peerOfWriter } from './entry.ts'
import { groupOf, planObservation, planSeparation, planWrite, type Plan } from './plans.ts'
import { mayRemove, signRemoval } from './removals.ts'
import type { Replication } from './replication.ts'
import * as routes from './routes.ts'
import { candidatesOf, type Candidate } from './rules.ts'
import type { Space, Spaces } from './spaces.ts'
import { hasValue, versionOf, type Selection, type Views } from './views.ts'
import type { Writer } from './writer.ts'

interface Parts {
  node: NodeContext
  spaces: Spaces
  views: Views
  writer: Writer
  replication: Replication
}
type CallOf<R extends keyof typeof routes> = Call<ParamsOf<(typeof routes)[R]>>

export function createHandlers(parts: Parts): Handler[] {
  const { spaces, views, replication } = parts
  return [
    serve(routes.listSpaces, async ({ caller }) => {
      if (spaces.all().length === 0) await replication.compare()
      const readable = spaces.all().filter(({ label }) => mayAccess(caller, 'reg.read', { prefix: `${label}/` }))
      return { spaces: readable.map((space) => views.space(space)) }
    }),
    serve(routes.createSpace, async (call) => views.space(await createSpace(parts, call))),
    serve(routes.changeSpace, async ({ params: { name, share }, signal }) => {
      const space = await spaceOf(parts, name)
      const audience = (await checkShareOf(parts.node, space, share))!
      await shareSpace(parts, space, audience, signal)
      return { ...views.space(space), audience: [...audience] }
    }),
    serve(routes.removeSpace, (call) => removeSpace(parts, call)),
    serve(routes.getRegister, async ({ params }) => {
      const { space, key } = await locate(parts, params.key)
      const document = views.register(space, key)
      if (!hasValue(document)) throw noValue(params.key)
      return document
    }),
    serve(routes.listRegisters, async function* ({ params: { prefix, after, conflicts, limit = Infinity }, caller }) {
      let count = 0
      for (const document of views.list(await select(parts, prefix, caller), after && split(after).key)) {
        if (conflicts === true && document.values.length < 2) continue
        yield document
        if (++count >= limit) return
      }
    }),
    serve(routes.watchRegisters, async (call) => {
      const selection = await select(parts, call.params.prefix, call.caller)
      return ndjson(call, views.watch(selection, call.signal), { live: true })
    }),
    serve(routes.setRegister, (call) => set(parts, call)),
    serve(routes.removeRegister, ({ params, caller }) =>
      change(parts, caller, params, (space, key) => {
        if (!hasValue(views.register(space, key))) throw noValue(params.key)
        return [{ ...planWrite(space.replica, new Map([[key, null]])), isTidying: true }]
      }),
    ),
    serve(routes.observeRegister, (call) => observe(parts, call)),
    serve(routes.entangleRegisters, (call) => entangle(parts, call)),
  ]
}

function checkShareOf(
  node: NodeContext,
  { name, writers }: SpaceDefinition,
  words: string[] | undefined,
): Promise<Audience | undefined> {
  if (words === undefined || writers.includes(node.membership.self.cell)) return checkShare(node, words)
  throw new CodedError('E_SPACE_READ_ONLY', `only the writers of the space ${name} may share it`, {
    hint: `share it on a node of ${writers.join(' or ')}`,
  })
}

async function shareSpace({ node, replication }: Parts, space: Space, audience: Audience, signal: AbortSignal) {
  await recordShare(node, { kind: 'space', name: space.id, audience }, signal)
  replication.announce(space)
}

async function createSpace(parts: Parts, { params, signal }: CallOf<'createSpace'>): Promise<Space> {
  const [{ node, spaces, replication }, { name, writers: given, share }] = [parts, params]
  const { membership, chain } = node
  const writers = [...new Set(given ?? [membership.self.cell])].sort()
  const cells = new Set([...membership.members(), ...chain.state.operators].map(({ cell }) => cell))
  const unknown = writers.find((cell) => !cells.has(cell))
  if (unknown !== undefined)
    throw new CodedError('E_CELL_UNKNOWN', `the mesh has no cell ${unknown}`, {
      hint: `the cells are ${[...cells].sort().join(', ')}`,
    })
  const audience = await checkShareOf(node, { name, writers }, share)
  if (spaces.find(name) === undefined)
    await Promise.all([replication.compare(), replication.askRemovals({ name, writers })])
  const known = spaces.find(name)
  if (known !== undefined && known.id !== spaces.current({ name, writers }).id)
    throw new CodedError(
      'E_SPACE_EXISTS',
      `the space ${name} exists, and its writers are ${known.writers.join(', ')}`,
      {
        hint: `the writers of a space cannot be changed, so choose another name or remove it with ${kairos('space rm')}`,
      },
    )
  const space = await spaces.define({ name, writers }, membership.self.cell)
  replication.announce(space)
  if (audience !== undefined) await shareSpace(parts, space, audience, signal)
  return space
}

async function removeSpace(parts: Parts, { params, caller }: CallOf<'removeSpace'>): Promise<routes.SpaceDocument> {
  const { node, spaces, views, replication } = parts
  await replication.compare(Infinity)
  const space = await spaceOf(parts, params.name)
  const { label, writers, replica } = space
  if (!mayRemove(node, node.membership.self.peerId, space))
    throw new CodedError('E_SPACE_READ_ONLY', `only the writers of the space ${label} may remove it`, {
      hint: `remove it on a node of ${writers.join(' or ')}`,
    })
  demand(caller, 'reg.write', { prefix: `${label}/` })
  for (const key of replica.keys('')) demand(caller, 'reg.write', `${label}/${key}`)
  const document = views.space(space)
  if (document.keys > document.deletedKeys && params.force !== true)
    throw new CodedError('E_SPACE_NOT_EMPTY', `the space ${label} still holds values`, {
      hint: `${kairos(`reg ls ${label}`)} lists them; add --force to delete them on every node`,
    })
  const removal = await signRemoval(node.privateKey, space, node.clock.now())
  await spaces.merge(spaces.removals, [removal])
  replication.announce(space)
  return document
}

function set(parts: Parts, { params, caller }: CallOf<'setRegister'>): Promise<routes.RegisterDocument> {
  return change(parts, caller, params, (space, key) => {
    const others = Object.entries(params.with ?? {}).map(([path, value]) => [keyIn(parts, space, path), value] as const)
    return [{ ...planWrite(space.replica, new Map([...others, [key, params.value]])), weight: params.weight }]
  })
}

function observe(parts: Parts, { params, caller }: CallOf<'observeRegister'>): Promise<routes.RegisterDocument> {
  const { pick, rule = pick === undefined ? 'latest' : 'pick' } = params
  if ((rule === 'pick') !== (pick !== undefined))
    throw new CodedError('E_INVALID_INPUT', '--pick is required for the rule pick, and not allowed with other rules')
  const isPicked = ({ value, entry }: Candidate): boolean =>
    [value, entry.id, parts.views.nameOf(entry.writer), peerOfWriter(entry.writer)].includes(pick!)
  return change(parts, caller, params, (space, key) => {
    if (candidatesOf(space.replica, key).length === 0) throw noValue(params.key)
    return planObservation(space.replica, key, rule, isPicked)
  })
}

async function entangle(parts: Parts, { params: { keys, undo }, caller }: CallOf<'entangleRegisters'>) {
  if (undo !== true && new Set(keys).size < 2) throw new CodedError('E_INVALID_INPUT', 'give at least two keys')
  const { key: path, entangled } = await change(parts, caller, { key: keys[0]! }, (space) => {
    const given = keys.map((one) => keyIn(parts, space, one))
    return undo === true ? planSeparation(space.replica, given) : [planWrite(space.replica, new Map(), given)]
  })
  return { entangled: entangled.length === 0 ? [] : [path, ...entangled].sort() }
}

/** Carries out a change of a register. @returns the register afterwards */
async function change(
  parts: Parts,
  caller: Caller,
  { key: path, was }: { key: string; was?: string },
  decide: (space: Space, key: string) => Plan[],
): Promise<routes.RegisterDocument> {
  const { space, key } = await locate(parts, path)
  const plan = (): Plan[] => {
    for (const one of groupOf(space.replica, [key])) demand(caller, 'reg.write', `${space.label}/${one}`)
    const version = versionOf(space, key)
    if (was !== undefined && was !== version && !(was === 'none' && !hasValue(parts.views.register(space, key))))
      throw new CodedError('E_REG_CHANGED', `${path} has the version ${version}, not ${was}`, {
        hint: 'read the register again',
      })
    return decide(space, key)
  }
  await parts.writer.write(space, plan, (plans) => checkPlans(parts.node, caller, space, plans))
  const document = parts.views.register(space, key)
  // A concurrent value may have arrived, which a caller that may only write must not see.
  return mayAccess(caller, 'reg.read', document.key) ? document : { ...document, values: [] }
}

/** Checks the rights for all keys that the plans write, and the schemas for the values that are new. */
async function checkPlans(node: NodeContext, caller: Caller, space: Space, plans: readonly Plan[]): Promise<void> {
  const written = []
  for (const [key, value] of plans.flatMap(({ values }) => [...values])) {
    demand(caller, 'reg.write', `${space.label}/${key}`)
    if (value !== null && !candidatesOf(space.replica, key).some((known) => known.value === value))
      written.push({ key: `${space.label}/${key}`, value })
  }
  await checkValues(node, 'reg', written)
}

function split(path: string): { label: string; key: string } {
  const at = path.indexOf('/')
  return at < 0 ? { label: path, key: '' } : { label: path.slice(0, at), key: path.slice(at + 1) }
}

function keyOf(path: string): string {
  const { key } = split(path)
  if (key !== '' && key.length <= MAX_KEY_CHARS) return key
  throw new CodedError('E_INVALID_INPUT', `${path} is not a register`, {
    hint: `write SPACE/KEY, with a key of 1 to ${MAX_KEY_CHARS} characters`,
  })
}

function keyIn({ spaces }: Parts, space: Space, path: string): string {
  const key = keyOf(path)
  if (spaces.find(split(path).label) === space) return key
  throw new CodedError('E_INVALID_INPUT', `${path} is not in the space ${space.label}`, {
    hint: 'only keys of one space can be entangled',
  })
}

/** A space that this node does not hold may be new, so the neighbours are asked first. */
async function spaceOf({ spaces, replication }: Parts, path: string): Promise<Space> {
  const { label } = split(path)
  if (spaces.find(label) === undefined) await replication.compare()
  const space = spaces.find(label)
  if (space !== undefined) return space
  throw new CodedError('E_SPACE_UNKNOWN', `this node knows no space ${label}`, {
    hint: suggest`see ${kairos('space ls')}, or create it with ${kairos('space create NAME')}; another operator must first share its space with ${elsewhere('space set', ['NAME', '--share', 'CELLS'], { on: 'cells' })}`,
  })
}

async function locate(parts: Parts, path: string): Promise<{ space: Space; key: string }> {
  const key = keyOf(path)
  return { space: await spaceOf(parts, path), key }
}

async function select(parts: Parts, path: string, caller: Caller): Promise<Selection> {
  const space = await spaceOf(parts, path)
  return { space, prefix: split(path).key, mayRead: (key) => mayAccess(caller, 'reg.read', `${space.label}/${key}`) }
}

function noValue(path: string): CodedError {
  return new CodedError('E_REG_UNKNOWN', `${path} has no value on this node`, {
    hint: `see ${kairos(`reg ls ${split(path).label}`)}`,
  })
}
