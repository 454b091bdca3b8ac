import { ApiError } from '../api.ts'
import type { LightError } from '../light/messages.ts'
import { t } from '../words.ts'

const newCode = (): string => t('Ask for a new code, which `kairos invite --folder NAME --phone` shows.')
const unreached = (): string =>
  t(
    'Check this phone’s connection. If it works, ask whether the node runs, and whether port {0} of {1} is open.',
    location.port || 443,
    location.hostname,
  )

/** The node words its errors for a terminal. A person with a phone gets these sentences instead. */
const SENTENCES: [codes: RegExp, said: () => [message: string, hint?: string]][] = [
  [/^E_TICKET_EXPIRED$/, () => [t('This code has expired.'), newCode()]],
  [/^E_TICKET_USED$/, () => [t('This code has been used already, and it works for only one phone.'), newCode()]],
  [
    /^E_TICKET_ALTERED$/,
    () => [t('This address is incomplete, or it is not meant for a phone.'), t('Scan the code again.')],
  ],
  [/^E_TICKET_(VOID|MESH)$/, () => [t('This code is no longer valid.'), newCode()]],
  [/^E_CERT_(REVOKED|EXPIRED)$/, () => [t('This phone is no longer a member.'), newCode()]],
  [
    /^E_PASS_NO_ROUTE$/,
    () => [
      t('The device that made this code is not connected.'),
      t('Turn it on, and try again. The code is not used up.'),
    ],
  ],
  [
    /^E_(ISSUER_UNREACHABLE|PEER_UNREACHABLE|BLOCKS_DIAL|STREAM_CLOSED|TIMEOUT)$/,
    () => [t('This phone cannot reach your node.'), unreached()],
  ],
  [
    /^E_DISK_FULL$/,
    () => [
      t('This phone has no room for the file.'),
      t('Delete offline copies or other data, and try again. An upload needs twice the size of its file.'),
    ],
  ],
  [
    /^E_QUOTA$/,
    () => [
      t('Your node has no room for the file.'),
      t('Make room there, or raise `content.quota_bytes`, and try again.'),
    ],
  ],
  [
    /^E_FOLDER_(DENIED|UNKNOWN)$/,
    () => [t('The folder no longer allows this phone to do that.'), t('Ask its owner to share it again.')],
  ],
  [
    /^E_FOLDER_IGNORED$/,
    () => [
      t('The folder ignores this file, so none of your devices would get it.'),
      t('Change `.kairosignore` at home and try again, or upload the file under another name.'),
    ],
  ],
  [
    /^E_STORAGE_IO$/,
    () => [t('This browser cannot store files.'), t('Update it, or open the address in a window that is not private.')],
  ],
  [/^E_ABORTED$/, () => [t('The transfer was stopped.')]],
]

export function explained({ code, message, hint }: LightError): ApiError {
  const [said, remedy] = SENTENCES.find(([codes]) => codes.test(code))?.[1]() ?? [message, hint]
  return new ApiError(code, said, remedy)
}
