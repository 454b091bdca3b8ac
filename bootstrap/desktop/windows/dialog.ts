/** Shows the screens of the desktop application as questions in a console. */
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { printable } from '../../../node/base/cli/text.ts'
import type { Action, Screen } from '../controller/screens.ts'

const WIDTH = 100
const LINE = new RegExp(`(.{1,${WIDTH}})(?: +|$)`, 'g')

export class Dialog {
  readonly #lines: AsyncIterator<string>
  readonly #write: (text: string) => void

  constructor(lines: AsyncIterator<string>, write: (text: string) => void) {
    this.#lines = lines
    this.#write = write
  }

  /** The sender of an invitation chooses names in these texts. */
  say(...paragraphs: (string | undefined)[]): void {
    for (const text of paragraphs) if (text) this.#write(`\n${printable(text).replace(LINE, '$1\n')}`)
  }

  /** @returns undefined if the input has ended */
  async read(question: string): Promise<string | undefined> {
    this.#write(`\n${printable(question)} `)
    const { done, value } = await this.#lines.next()
    return done ? undefined : value.trim()
  }

  /**
   * No choice is the default, so a key that was meant for another window cannot accept an invitation.
   *
   * @returns undefined if the input has ended
   */
  async ask(screen: Screen): Promise<Action | undefined> {
    const { title, paragraphs = [], problem, details, fields = [], directory, buttons = [], offerId } = screen
    const choices = [...buttons, ...(directory ? [{ id: 'chosen' as const, text: 'Choose another place' }] : [])]
    this.say(
      title,
      ...paragraphs,
      details,
      directory && `${directory.label} ${directory.value}`,
      directory?.note,
      problem,
    )
    this.#write(`\n${choices.map(({ text }, at) => `  ${at + 1}  ${text}\n`).join('')}`)
    for (;;) {
      const answer = await this.read('Type a number, and press Enter:')
      if (answer === undefined) return undefined
      if (fields[0]?.name === 'link' && /kairos/i.test(answer)) return { id: 'link', link: answer }
      const choice = choices.find((_, at) => answer === String(at + 1))
      if (choice === undefined) continue
      const more = choice.id === 'chosen' ? await this.#place() : await this.#fill(choice === buttons[0] ? fields : [])
      return more && { id: choice.id, ...(offerId !== undefined && { offerId }), ...more }
    }
  }

  async #fill(fields: NonNullable<Screen['fields']>): Promise<Partial<Action> | undefined> {
    const values: Partial<Action> = {}
    for (const { name, label, value } of fields) {
      const answer = await this.read(value === '' ? `${label}:` : `${label} (Enter keeps “${value}”):`)
      if (answer === undefined) return undefined
      values[name] = answer || value
    }
    return values
  }

  /** The Explorer's "Copy as path" adds quotation marks. */
  async #place(): Promise<Partial<Action> | undefined> {
    const answer = await this.read('Type or paste the path of the place:')
    if (answer === '') return this.#place()
    if (answer === undefined) return undefined
    return { directory: resolve(homedir(), answer.replace(/^"(.*)"$/, '$1').replace(/^~(?=$|[\\/])/, '.')) }
  }
}
