// What other features may import from this one.
export { glyphIn } from './block.ts'
export { pacedBreath } from './breath.ts'
export { fileNameOf, glyphMeant } from './meant.ts'
export { addGlyph, getGlyph, listGlyphs, type GlyphRow } from './routes.ts'
export { sentencesOf, spokenText } from './spoken.ts'
