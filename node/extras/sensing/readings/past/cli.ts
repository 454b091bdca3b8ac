import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { printable } from '../../../../base/cli/text.ts'
import type { GivenParams } from '../../../../base/http/route.ts'
import { compareReadings } from '../read-routes.ts'
import { pastText } from './text.ts'

/** Asks for what `kairos signal NAME --from` shows. */
export async function askPast(io: Io, name: string, span: Omit<GivenParams<typeof compareReadings>, 'name'>) {
  const document = await createClient(io).ask(compareReadings, { ...span, name })
  const warnings = document.missing.map((text) => `incomplete: ${printable(text)}\n`).join('')
  return { document, text: (width: number | undefined) => pastText(document, width) + warnings }
}
