import { getDocumentProxy } from 'unpdf'
import { Unreadable, type Write } from './types.ts'

/** A comment, or a field of a form. */
interface Annotation {
  fieldType?: string
  fieldValue?: unknown
  contentsObj?: { str: string }
  subtype?: string
  password?: boolean
}

function textOf({ fieldType, fieldValue, contentsObj, subtype, password }: Annotation): string {
  if (fieldType === 'Tx' || fieldType === 'Ch') return password ? '' : [fieldValue].flat().join(' ')
  // A pop-up repeats the text of its comment.
  return subtype === 'Popup' ? '' : (contentsObj?.str ?? '')
}

export async function readPdf(bytes: Uint8Array, write: Write): Promise<void> {
  // PDF.js takes over the whole buffer, of which a message's bytes may be only a part.
  const pdf = await getDocumentProxy(new Uint8Array(bytes), { verbosity: 0 }).catch((error: Error) => {
    throw error.name === 'PasswordException' ? new Unreadable('encrypted') : error
  })
  try {
    for (let number = 1; number <= pdf.numPages; number++) {
      const page = await pdf.getPage(number)
      const { items } = await page.getTextContent()
      const lines = items.map((item) => ('str' in item ? item.str + (item.hasEOL ? '\n' : '') : '')).join('')
      write(`${lines.replace(/(?<=\p{Ll})[-\u00ad\u2010]\n(?=\p{Ll})/gu, '')}\n`)
      for (const annotation of (await page.getAnnotations()) as Annotation[]) write(`${textOf(annotation)}\n`)
      page.cleanup()
    }
  } finally {
    await pdf.loadingTask.destroy()
  }
}
