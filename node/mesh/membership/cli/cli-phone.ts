import { renderUnicodeCompact } from 'uqr'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { canAsk } from '../../../base/cli/confirm.ts'
import { advise, colours, type Io } from '../../../base/cli/io.ts'
import { allFeatures } from '../../../base/host/catalog.ts'
import type { InviteDocument } from '../routes.ts'

/** The renderer draws the light modules. A camera needs them light, whatever the colours of the terminal are. */
const [WHITE_ON_BLACK, RESET] = ['\u001B[97;40m', '\u001B[0m']

/** Prints the address on stdout, and its QR code and the advice on stderr. */
export async function showPhoneCode(io: Io, document: InviteDocument): Promise<void> {
  const { phoneUrl, expires, warning } = document
  const url = new URL(phoneUrl!)
  await io.document(document, () => url.href)
  if (io.flags.json === undefined) {
    const lines = renderUnicodeCompact(url.href, { border: 2 }).split('\n')
    const width = lines[0]!.length
    if (width > (io.stderr.columns || Infinity))
      io.note(
        `The QR code needs a terminal of ${width} columns. Widen this one and invite again, or send the address to the phone.`,
      )
    else io.note(lines.map((line) => (colours(io, io.stderr) ? WHITE_ON_BLACK + line + RESET : line)).join('\n'))
  }
  io.note(`Scan the code with the phone's camera. It admits one phone, until ${expires}.`)
  io.note(
    `Whoever controls ${url.hostname}, its DNS or a certificate for it can replace the page's script,\nand so take the phone's key and open its folders.`,
  )
  if (warning !== undefined) advise(io, `${warning.message}\n${warning.remedy}`)
}

/** Throws the error of an invitation, unless HTTPS was missing and a person has now set it up. */
export async function offerHttps(io: Io, error: unknown): Promise<void> {
  const load = allFeatures().find(({ setUpForPhone }) => setUpForPhone)?.setUpForPhone
  if (codeOf(error) !== 'E_NO_HTTPS' || !canAsk(io) || load === undefined) throw error
  await (await load()).offer(io)
}
