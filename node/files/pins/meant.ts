import { createClient, type Client } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { printable } from '../../base/cli/text.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import { askRole } from '../../base/cli/own-view.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { FILE_NAME, furtherName, whenAddedAs } from './marks/file-name.ts'
import { listPins } from './routes.ts'
import type { PinDocument, PinListDocument } from './schemas.ts'

/** The shortest accepted prefix of a CID. Most CIDs begin with the same seven characters. */
const LEAST_OF_CID = 10
const MAX_OF_NAME = 255
const MAX_NAMED = 3

/** What to do when the pins cannot be listed, by the code of the refusal. */
const WITHOUT_LIST: Readonly<Record<string, string>> = {
  E_NOT_IN_ROLE: 'give the CID, or ask a full or light node',
  E_PEER_UNREACHABLE: 'give the CID, or ask again when a full node is connected; `kairos status` shows who is away',
  E_NO_QUORUM: 'give the CID, which `kairos pin ls --stale -l` shows, or ask again when the missing voters are back',
}

/**
 * Resolves what a user typed for a CID. It may also be a pin's name, or a prefix of a pin's CID as tables show it.
 *
 * @returns what the API takes: `CID[/path]`, or `@NAME[/path]`
 * @throws {CodedError} E_CID_INVALID, E_INVALID_INPUT where several pins are meant
 */
export async function contentMeant(client: Client, text: string): Promise<string> {
  if (isNamed(text)) return text.trimStart()
  const known = contentPath(text)
  if (known !== undefined) return known
  const pinned = await pinMeant(client, text).catch((error: unknown) => {
    const hint = WITHOUT_LIST[codeOf(error)]
    if (hint === undefined) throw error
    throw noCid(text, `this node cannot know whether a pin has that name: ${(error as Error).message}`, hint, error)
  })
  if (pinned !== undefined) return pinned
  if ((await askRole(client)) === 'witness')
    throw noCid(text, 'a witness cannot know whether a pin of its cell has that name', WITHOUT_LIST['E_NOT_IN_ROLE']!)
  const hint = 'give CID, CID/path, @NAME or the name of a pin; `kairos pin ls` and `kairos name ls` list them'
  throw noCid(text, 'no pin has that name', hint)
}

/** Like `contentMeant`, for verbs that only read. Without a quorum, it goes by the pins that this node knows, and says so. */
export async function contentToRead(client: Client, io: Io, text: string): Promise<string> {
  return contentMeant(client, text).catch(async (error: unknown) => {
    const cause = codeOf((error as Error).cause)
    if (cause !== 'E_NO_QUORUM' && cause !== 'E_PEER_UNREACHABLE') throw error
    // A light node knows only the pins that it keeps itself.
    const own = { ask: (_route: unknown, params: object) => client.ask(listPins, { ...params, local: true }) } as Client
    const stale = createClient(Object.create(io, { isStale: { value: true } }))
    const known = await pinMeant(cause === 'E_NO_QUORUM' ? stale : own, text).catch(() => undefined)
    if (known === undefined) throw error
    io.note(
      `a newer version of ${printable(text)} may exist, because this node ${cause === 'E_NO_QUORUM' ? 'has no quorum' : 'reaches no full node'}`,
    )
    return known
  })
}

function noCid(text: string, besides: string, hint: string, cause?: unknown): CodedError {
  return new CodedError('E_CID_INVALID', `"${text.slice(0, MAX_OF_NAME)}" is not a CID, and ${besides}`, {
    hint,
    cause,
  })
}

async function pinMeant(client: Client, text: string): Promise<string | undefined> {
  const named = await called(client, text)
  if (named !== undefined) return named
  const [start = '', ...path] = text.split('/')
  const below = (root: string | undefined) => root && [root, ...path].join('/')
  // The name of a file comes after these two, so that it changes nothing that a name or a prefix has meant.
  const whole = below(await beginning(client, start)) ?? (await addedAs(client, text))
  if (whole !== undefined || path.length === 0) return whole
  return below((await called(client, start)) ?? (await addedAs(client, start)))
}

/** Most pins have no name: an empty variable of a script must mean none of them. */
const mayName = (text: string): boolean => text.trim() !== '' && text.length <= MAX_OF_NAME

async function called(client: Client, text: string): Promise<string | undefined> {
  const pins = mayName(text) ? await pinsOf(client, { name: text, limit: 1000 }) : []
  const named = pins.filter(({ name }) => name === text)
  // Pins that `add` has named are versions, like those that it has noted under the name of their file.
  if (named.length > 0 && named.every((pin) => whenAddedAs(pin, text) !== undefined)) return addedAs(client, text)
  return onlyOne(named, `are called ${text}`)
}

async function addedAs(client: Client, text: string): Promise<string | undefined> {
  return (await versionsOf(client, text))[0]?.cid
}

/** Returns the pins that were added under a name, the newest first. */
export async function versionsOf(client: Client, name: string): Promise<PinDocument[]> {
  const found: PinDocument[] = []
  for (const metadata of mayName(name) ? [{ [FILE_NAME]: name }, furtherName(name)] : [])
    for (let after: string | null | undefined; after !== null;) {
      const page: PinListDocument = await client.ask(listPins, { metadata, after, limit: 1000 })
      found.push(...page.pins.filter((pin) => whenAddedAs(pin, name) !== undefined))
      after = page.next
    }
  found.sort((a, b) => whenAddedAs(b, name)! - whenAddedAs(a, name)! || Date.parse(b.created) - Date.parse(a.created))
  return Array.from(Map.groupBy(found, ({ cid }) => cid).values(), ([newest]) => newest!)
}

async function beginning(client: Client, start: string): Promise<string | undefined> {
  if (start.length < LEAST_OF_CID || start.length > MAX_OF_NAME) return undefined
  const pins = await pinsOf(client, { after: start, limit: MAX_NAMED, order: 'cid' })
  const begun = pins.filter(({ cid }) => cid.startsWith(start))
  return onlyOne(begun, `begin with ${start}`)
}

async function pinsOf(client: Client, page: GivenParams<typeof listPins>): Promise<PinDocument[]> {
  return (await client.ask(listPins, page)).pins
}

/** The refusal names the newest, with their times. */
function onlyOne(pins: PinDocument[], how: string): string | undefined {
  if (pins.length <= 1) return pins[0]?.cid
  const newest = pins.toSorted((a, b) => Date.parse(b.created) - Date.parse(a.created)).slice(0, MAX_NAMED)
  const named = newest.map(({ cid, created }) => `${cid} (pinned ${created})`).join(' or ')
  throw new CodedError('E_INVALID_INPUT', `${pins.length} pins ${how}`, { hint: `give the CID: ${named}` })
}
