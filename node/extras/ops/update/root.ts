import { hash } from 'node:crypto'
import { Metadata, MetadataKind, type Root } from '@tufjs/models'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Anchor } from './view.ts'

/** Reads a TUF root, and checks that enough of its own keys have signed it. @throws {CodedError} E_UPDATE_ROOT */
export function readRoot(text: string): { root: Root; anchor: Anchor } {
  try {
    const metadata = Metadata.fromJSON(MetadataKind.Root, JSON.parse(text))
    metadata.verifyDelegate(MetadataKind.Root, metadata)
    const digest = hash('sha256', JSON.stringify(metadata.signed.toJSON(), withSortedKeys))
    return { root: metadata.signed, anchor: { digest, version: metadata.signed.version } }
  } catch (error) {
    const why = error instanceof SyntaxError ? 'it is not JSON' : messageOf(error)
    throw new CodedError('E_UPDATE_ROOT', `the file is not a root of trust: ${why}`, {
      hint: 'give the root.json that the maker of your releases provides',
    })
  }
}

function withSortedKeys(_key: string, value: unknown): unknown {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}
