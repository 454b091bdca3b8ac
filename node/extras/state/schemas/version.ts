import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { create as createDigest } from 'multiformats/hashes/digest'
import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { MAX_PACKED_BYTES } from './commands.ts'
import { withDeadline } from './deadline.ts'
import { expand, invalidSchema, type Expanded } from './expand.ts'
import type { Schema } from './types.ts'
import { checkKeywords, compile, type Validator } from './validator.ts'

const MAX_SCHEMA_BYTES = 65_536
const MAX_EXPANDED_CHARS = 524_288
const COMPILE_MS = 2000
const SHA2_256 = 0x12

/** One version of a schema. It includes the schemas that it refers to, so that removing those does not break it. */
export interface Version extends Expanded {
  cid: string
  /** The version itself and the schemas that it refers to, by CID. */
  documents: Record<string, unknown>
}

/**
 * @param find - returns the documents of the cell's version with this CID
 * @throws {CodedError} E_SCHEMA_INVALID, E_SCHEMA_COSTLY
 */
export function createVersion(document: unknown, find: (cid: string) => Version['documents'] | undefined): Version {
  try {
    const text = Buffer.from(canonicalJson(document))
    const cid = CID.createV1(RAW, createDigest(SHA2_256, sha256(text))).toString()
    const documents: Version['documents'] = { [cid]: JSON.parse(text.toString()) }
    let bytes = text.length
    const checkSize = (): void => {
      if (bytes > MAX_SCHEMA_BYTES) throw invalidSchema('it is larger than 64 KiB, with the schemas that it refers to')
    }
    checkSize()
    const result = expand(documents[cid], (other) => {
      for (const [key, found] of Object.entries(other in documents ? {} : (find(other) ?? {}))) {
        if (!(key in documents)) bytes += Buffer.byteLength(JSON.stringify(found))
        documents[key] ??= found
      }
      checkSize()
      return documents[other]
    })
    const schemas = [result.expanded, ...result.definitions.map(({ schema }) => schema)]
    if (withDeadline('expanding the schema', COMPILE_MS, () => isTooLong(schemas)))
      throw invalidSchema('it is larger than 512 KiB when its references are expanded')
    checkKeywords(result.expanded, '#')
    for (const { schema, path } of result.definitions) checkKeywords(schema, path)
    return { cid, documents, ...result }
  } catch (error) {
    throw error instanceof CodedError ? error : invalidSchema(messageOf(error))
  }
}

/** References can repeat a long `enum` two thousand times, so this stops at the limit instead of building the text. */
function isTooLong(schemas: Schema[]): boolean {
  let chars = 0
  JSON.stringify(schemas, (key, value: unknown) => {
    chars += key.length + (typeof value === 'string' ? value.length : 1)
    return chars > MAX_EXPANDED_CHARS ? undefined : value
  })
  return chars > MAX_EXPANDED_CHARS
}

/** @throws {CodedError} E_SCHEMA_INVALID, E_SCHEMA_COSTLY */
export function validatorOf({ expanded }: Version): Validator {
  return withDeadline('compiling the schema', COMPILE_MS, () => compile(expanded))
}

/** Compression lets a schema of 64 KiB fit into one command. */
export function pack({ documents }: Version): Uint8Array {
  const packed = deflateRawSync(JSON.stringify(documents))
  if (packed.length > MAX_PACKED_BYTES)
    throw invalidSchema(`it is larger than ${MAX_PACKED_BYTES} bytes when compressed`)
  return packed
}

export function unpack(cid: string, packed: Uint8Array): Version {
  const text = inflateRawSync(packed, { maxOutputLength: 4 * MAX_SCHEMA_BYTES }).toString()
  const documents = JSON.parse(text) as Version['documents']
  return { cid, documents, ...expand(documents[cid], (other) => documents[other]) }
}
