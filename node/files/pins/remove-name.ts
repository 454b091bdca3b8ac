import { CodedError } from '../../../protocols/shared/errors.ts'
import { contentPath, isNamed } from '../../../protocols/shared/content-path.ts'
import type { Client } from '../../base/cli/client.ts'
import { allNamesOf } from './marks/name-text.ts'
import { addPin, getPin } from './routes.ts'
import type { PinRemovalDocument } from './schemas.ts'

/**
 * The same bytes have one pin, however often they were added. Removing one of its names must not unpin the other files.
 *
 * @param path - what `contentMeant` has made of `text`
 * @returns the pin with its other names, or undefined if `text` means the whole pin
 */
export async function removeName(client: Client, text: string, path: string): Promise<PinRemovalDocument | undefined> {
  if (isNamed(text) || contentPath(text) !== undefined) return undefined
  const pin = await client.ask(getPin, { path })
  const names = allNamesOf(pin)
  const isOwned = pin.claims?.some(({ kind }) => kind === 'owner') ?? true
  if (!isOwned || names.length < 2 || !names.includes(text)) return undefined
  const fileNames = names.filter((name) => name !== text)
  const { mode, replicationMin, replicationMax, expires } = pin
  const after = await client.ask(addPin, { path, name: pin.name === text ? '' : pin.name, fileNames, keepExpiry: true })
  if (allNamesOf(after).includes(text))
    throw new CodedError('E_FORBIDDEN', 'others have pinned the same content, so this node cannot change its names', {
      hint: `to end the claim of this node, run \`kairos pin rm ${pin.cid}\``,
    })
  return { ...after, remaining: after.claims ?? [{ kind: 'owner', mode, replicationMin, replicationMax, expires }] }
}
