import { isScalar, isSeq, parseDocument, stringify, visit, type Document } from 'yaml'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { WRAPPER } from '../../base/config/source-file.ts'
import { mayHoldSecret } from '../../base/http/redact.ts'
import { textOf } from '../../base/text/decode.ts'

/** A key that is only called `key` names a file or a public key. */
const SECRET = /(^|_)(token|secret|password|ticket)$|_key$/
/** They may name the directories of the node that was backed up, which may still exist on this machine. */
const PLACES = [
  ['storage', 'path'],
  ['content', 'path'],
  ['memory', 'storage', 'path'],
].flatMap((path) => [path, [WRAPPER, ...path]])

/** The configuration file without secrets, and without comments, which may hold some. */
export function withoutSecrets(bytes: Uint8Array, file: string): Buffer {
  const document = parse(bytes, file)
  visit(document, {
    Pair(_, { key, value }) {
      const name = isScalar(key) ? String(key.value) : ''
      const isSecret = (one: unknown): boolean =>
        isScalar(one) && (SECRET.test(name) || mayHoldSecret(name, String(one.value)))
      if (isSeq(value)) value.items = value.items.filter((one) => !isSecret(one))
      return isSecret(value) ? visit.REMOVE : undefined
    },
  })
  return Buffer.from(stringify(document.toJS() ?? {}))
}

/** The configuration file of a backup, changed so that all data of the node lie in its new directory. */
export function withoutPlaces(bytes: Uint8Array): string {
  const document = parse(bytes, 'the configuration in the backup')
  for (const path of PLACES) if (document.hasIn(path)) document.deleteIn(path)
  return document.toString()
}

function parse(bytes: Uint8Array, file: string): Document {
  const document = parseDocument(textOf(bytes, file, 'E_CONFIG_INVALID'))
  if (document.errors.length === 0) return document
  throw new CodedError('E_CONFIG_INVALID', `${file} is not valid YAML`, {
    hint: `${kairos('config validate')} shows where`,
  })
}
