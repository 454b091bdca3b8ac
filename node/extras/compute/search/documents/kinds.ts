const DOCUMENT_NAME = /\.(pdf|do[ct][xm]|xl[st][xm]|p(pt|ps|ot)[xm]|o[dt][gpst])$/i
/** The signature of Microsoft's compound files, in which Office wraps a document that has a password. */
const COMPOUND = Buffer.from('d0cf11e0a1b11ae1', 'hex')
const ENCRYPTED_STREAM = Buffer.from('EncryptedPackage', 'utf16le')

export const hasDocumentName = (path: string): boolean => DOCUMENT_NAME.test(path)

/** The first bytes decide, because a pinned file may have no name. Some programs write a few bytes before a PDF's header. */
export function kindOf(bytes: Buffer, name = ''): 'pdf' | 'office' | 'encrypted' | undefined {
  const start = bytes.toString('latin1', 0, 1024)
  if (start.startsWith('PK\x03\x04')) return 'office'
  if (start.startsWith('%PDF-') || (/\.pdf$/i.test(name) && start.includes('%PDF-'))) return 'pdf'
  return COMPOUND.equals(bytes.subarray(0, 8)) && bytes.includes(ENCRYPTED_STREAM) ? 'encrypted' : undefined
}
