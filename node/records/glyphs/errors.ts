import { invalid, refused, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_GLYPH_INVALID: invalid('The content is not a glyph.'),
  E_GLYPH_FILE: invalid('The glyph file has an error; the message names the line.'),
  E_GLYPH_SIGNATURE: refused('The glyph does not match its author’s signature.'),
}
