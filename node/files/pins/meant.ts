import type { Client } from '../../base/cli/client.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { FILE_NAME } from './marks/file-name.ts'
import { listPins } from './routes.ts'
import type { PinDocument } from './schemas.ts'

/** The shortest accepted prefix of a CID. Most CIDs begin with the same seven characters. */
const LEAST_OF_CID = 10
const MAX_OF_NAME = 255
const MAX_NAMED = 3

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
  // Most pins have no name: an empty variable of a script must mean none of them.
  const mayName = text.trim() !== '' && text.length <= MAX_OF_NAME
  const pins = mayName ? await pinsOf(client, { name: text, limit: 1000 }) : []
  const named = pins.filter(({ name }) => name === text).map(({ cid }) => cid)
  if (named.length > 0) return onlyOne(named, `are called ${text}`)
  const [start = '', ...path] = text.split('/')
  const mayBegin = start.length >= LEAST_OF_CID && start.length <= MAX_OF_NAME
  const begun = mayBegin ? await beginning(client, start) : []
  if (begun.length > 0) return [onlyOne(begun, `begin with ${start}`), ...path].join('/')
  // The name of a file comes last, so that it changes nothing that a name or a prefix has meant.
  const files = mayName ? await pinsOf(client, { metadata: { [FILE_NAME]: text }, limit: 1000 }) : []
  const ofFile = files.filter(({ name, fileName }) => name === '' && fileName === text).map(({ cid }) => cid)
  if (ofFile.length > 0) return onlyOne(ofFile, `were added as ${text}`)
  throw new CodedError('E_CID_INVALID', `"${text.slice(0, MAX_OF_NAME)}" is not a CID, and no pin is called so`, {
    hint: 'give CID, CID/path, @NAME or the name of a pin; `kairos pin ls` and `kairos name ls` list them',
  })
}

async function beginning(client: Client, start: string): Promise<string[]> {
  const pins = await pinsOf(client, { after: start, limit: MAX_NAMED, order: 'cid' })
  return pins.map(({ cid }) => cid).filter((cid) => cid.startsWith(start))
}

/** Returns no pins if this node cannot list them. The error that matters then is that the text is not a CID. */
async function pinsOf(client: Client, page: GivenParams<typeof listPins>): Promise<PinDocument[]> {
  try {
    return (await client.ask(listPins, page)).pins
  } catch (error) {
    if (/^E_(NOT_IN_ROLE|PEER_UNREACHABLE|NO_QUORUM)$/.test(codeOf(error))) return []
    throw error
  }
}

function onlyOne([first = '', ...others]: string[], how: string): string {
  if (others.length === 0) return first
  const named = [first, ...others].slice(0, MAX_NAMED).join(' or ')
  throw new CodedError('E_INVALID_INPUT', `${others.length + 1} pins ${how}`, { hint: `give the CID: ${named}` })
}
