/** Finds recovery keys in whatever a shell, an editor or a password manager has made of them. */
import { elsewhere, quoted, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { identityIn, type Identity } from './age-keys.ts'

/** A host answers only 30 searches in a minute. */
const MAX_KEYS = 12
/** Bech32 has none of these characters, so they can only be misreadings. */
const MISREAD: Record<string, string> = { O: '0', I: 'L', 1: 'L', B: '8' }
/** The tags and entities of HTML and XML, and the escapes of JSON, URLs and RTF. */
const MARKUP = /<[^<>]*>|&#?\w+;|\\u[\da-f]{4}|\\(?:par|line)\b|\\[nrt]|%[\da-f]{2}/gi

/** Only ASCII letters and digits count, so `text` may be any encoding read as Latin-1. The checksum rules out a misreading. */
export function findKeys(text: string, source = 'the key'): Identity[] {
  const narrow = text.replaceAll('\0', '')
  // A key that is commented out comes last.
  const letters = [narrow.replace(/^[ \t]*#.*/gm, ''), narrow, narrow.replace(MARKUP, '')].map((one) =>
    one.replace(/[^a-z\d]/gi, '').toUpperCase(),
  )
  const bodies = letters.flatMap((one) =>
    Array.from(one.matchAll(/AGESECRETKEY[1IL](?=(.{0,58}))/g), (match) => match[1]!),
  )
  const candidates = [...new Set(bodies)]
  const keys = candidates.flatMap(
    (body) => identityIn(`AGE-SECRET-KEY-1${body.replace(/[OI1B]/g, (one) => MISREAD[one]!)}`) ?? [],
  )
  if (keys.length > MAX_KEYS)
    throw new CodedError('E_FOLDER_KEY', `${source} holds more than ${MAX_KEYS} keys`, {
      hint: 'copy the key of this folder into a file of its own',
    })
  if (keys.length > 0) return keys
  const problem = candidates.length > 0 ? 'is incomplete or has a typing mistake' : 'holds no recovery key'
  throw new CodedError('E_FOLDER_KEY', `${source} ${letters[1] === '' ? 'is empty' : problem}`, {
    hint: suggest`a recovery key has 74 characters and begins with AGE-SECRET-KEY-1; if it is lost, run ${quoted(elsewhere('folder key add'), '"')} on a device that owns the folder`,
  })
}
