/**
 * The oldest browsers that the pages support. docs/extras/page.md names them, node/extras/app/page/browser/older.ts turns
 * older ones away, and a unit test checks the built pages. After a change, run test/tools/newer-features.ts.
 */
export const BROWSERS = { safari: '16.4', ios: '16.4', chrome: '111', firefox: '121' }
export const TARGET = Object.entries(BROWSERS).map((parts) => parts.join(''))

/** Safari has `light-dark()` only since 17.5. Of the two variables one is empty, and the other gives way to its fallback. */
const SCHEMES = ':root{--light:initial;--dark: }@media (prefers-color-scheme:dark){:root{--light: ;--dark:initial}}'

/** Returns the content of one of esbuild's output files. */
export function contentOf({ path, text, contents }) {
  if (!path.endsWith('.css') || !text.includes('light-dark(')) return contents
  return text.replace(/light-dark\(([#\w]+), ?([#\w]+)\)/g, 'var(--light,$1) var(--dark,$2)') + SCHEMES
}
