import { CodedError } from '../../../protocols/shared/errors.ts'
import { someOf } from '../../base/cli/text.ts'
import { checkEncoding, shownName } from './file-names.ts'

/** This many paths of each kind are named, but every unreadable one up to the second limit. */
const [MAX_NAMED, MAX_UNREADABLE_NAMED] = [5, 100]
export const NOT_UTF8 = 'it is not valid UTF-8'

/** What the reading of a local tree has not taken in. */
export class Omissions {
  readonly ignored: string[] = []
  readonly hidden: string[] = []
  readonly vanished: string[] = []
  readonly unreadable: { path: string; reason: string; link?: string | undefined }[] = []
  /** Links whose targets lie outside the tree. They are stored, but their data is not. */
  readonly outward: string[] = []
  /** The files that cannot be content, by kind. */
  readonly special = new Map<string, string[]>()

  /** @throws {CodedError} E_FILES_UNREADABLE, or E_NAME_ENCODING if that is the only cause; both name all files */
  requireReadable(hint = 'add the rest with --skip-unreadable'): void {
    const [first, second] = this.unreadable
    if (first === undefined) return
    const cannot = `${counted(this.unreadable, 'path')} cannot be read: ${this.#unreadable()}`
    if (this.unreadable.some(({ reason }) => reason !== NOT_UTF8))
      throw new CodedError('E_FILES_UNREADABLE', cannot, { hint: `make them readable for this user, or ${hint}` })
    try {
      checkEncoding(first.path, first.link)
    } catch (error) {
      const { code, message, hint: rename } = error as CodedError
      throw new CodedError(code, second === undefined ? message : cannot, { hint: `${rename}; or ${hint}` })
    }
  }

  /** @returns one sentence for each kind */
  describe(): string[] {
    const { ignored, hidden, vanished, unreadable, outward } = this
    const some = (names: string[]): string => someOf(names.map(shownName), names.length, MAX_NAMED)
    const leftOut = [
      ignored.length > 0 && `${counted(ignored, 'path')} by the rules: ${some(ignored)}`,
      ...this.special.entries().map(([kind, names]) => `${counted(names, kind)}: ${some(names)}`),
      hidden.length > 0 && `${hidden.length} hidden: ${some(hidden)}; -H adds them`,
      vanished.length > 0 && `${counted(vanished, 'path')} deleted during the reading: ${some(vanished)}`,
      unreadable.length > 0 && `${counted(unreadable, 'path')} that cannot be read: ${this.#unreadable()}`,
      outward.length > 0 &&
        `the data behind ${counted(outward, 'link')} out of the tree: ${some(outward)}; --dereference adds it`,
    ]
    return leftOut.filter((text) => text !== false).map((text) => `left out: ${text}`)
  }

  /** @returns the paths of each kind that occurs */
  toJSON(): Record<string, string[]> {
    const { ignored, hidden, vanished, outward: outwardLinks } = this
    const [special, unreadable] = [[...this.special.values()].flat(), this.unreadable.map(({ path }) => path)]
    const kinds = Object.entries({ ignored, hidden, special, vanished, unreadable, outwardLinks })
    return Object.fromEntries(
      kinds.filter(([, all]) => all.length > 0).map(([kind, all]) => [kind, all.map(shownName)]),
    )
  }

  #unreadable(): string {
    const all = this.unreadable.map(({ path, reason }) => `${shownName(path)} (${reason})`)
    return someOf(all, all.length, MAX_UNREADABLE_NAMED)
  }
}

function counted({ length }: readonly unknown[], kind: string): string {
  return length === 1 ? `1 ${kind}` : `${length} ${kind.replace(/^(\w+(?: pipe)?)/, '$1s')}`
}
