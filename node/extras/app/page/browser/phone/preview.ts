/**
 * A blob has the page's origin, and a person can open it in a tab of its own. So a blob gets only a type that runs no
 * script. HTML and SVG are shown as text.
 */
import { kindOfFile } from '../rooms/content/kinds.ts'

const TYPES = new Map([
  ...['png', 'jpeg', 'gif', 'webp', 'avif', 'heic', 'bmp'].map((ending) => [ending, `image/${ending}`] as const),
  ...['ogg', 'flac', 'wav', 'aac'].map((ending) => [ending, `audio/${ending}`] as const),
  ...Object.entries({ jpg: 'image/jpeg', mp3: 'audio/mpeg', m4a: 'audio/mp4', opus: 'audio/ogg' }),
  ...Object.entries({ mp4: 'video/mp4', m4v: 'video/mp4', mov: 'video/mp4', webm: 'video/webm' }),
])

/** Returns the type with which a file is shown, or undefined if it can only be saved. */
export function previewTypeOf(name: string): string | undefined {
  const ending = /\.([^.]+)$/.exec(name)?.[1]?.toLowerCase() ?? ''
  const isText = /^(text|code)$/.test(kindOfFile(name)) || /^(html?|svg|csv|tsv)$/.test(ending)
  return TYPES.get(ending) ?? (isText && ending !== 'wasm' ? 'text/plain' : undefined)
}

export const isPicture = ({ path }: { path: string }): boolean => previewTypeOf(path)?.startsWith('image/') === true
