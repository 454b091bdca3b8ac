/** The addresses of the file browser. This module draws nothing and asks nothing. */

/** A file or a directory, in a pin or in a private folder. */
export interface Place {
  source: 'pin' | 'folder'
  /** The CID or @NAME of a pin, or the name of a folder. */
  root: string
  path: readonly string[]
  /** Which name of a pin is meant, if it has several. */
  name?: string
}

export const TOP = '#/content'
/** The top, together with the pins that Kairos manages. */
export const ALL_PINS = `${TOP}/all`

export function hrefOf({ source, root, path, name }: Place): string {
  const href = [TOP, source, ...[root, ...path].map((part) => encodeURIComponent(part.toWellFormed()))].join('/')
  return name === undefined ? href : `${href}?${new URLSearchParams({ name })}`
}

/** @param subpath - what follows `#/content` @returns undefined for the top, and for an address that makes no sense */
export function placeOf(subpath: string): Place | undefined {
  const [source, root, ...path] = subpath
    .split('?')[0]!
    .split('/')
    .filter((part) => part !== '')
    .map(decoded)
  if ((source !== 'pin' && source !== 'folder') || root === undefined) return undefined
  const name = new URLSearchParams(subpath.split('?')[1]).get('name')
  return { source, root, path, ...(name !== null && { name }) }
}

/** A person may type a percent sign as it is. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** @param address - as the node writes it: `CID[/path]`, `@NAME[/path]` or `folder:NAME[/path]` */
export function placeAt(address: string): Place {
  const [first = '', ...path] = address.split('/').filter((part) => part !== '')
  const isFolder = first.startsWith('folder:')
  return { source: isFolder ? 'folder' : 'pin', root: isFolder ? first.slice('folder:'.length) : first, path }
}

export const glyphHref = (cid: string): string => `#/practice/${encodeURIComponent(cid)}`

export const below = (place: Place, name: string): Place => ({ ...place, path: [...place.path, name] })

/** The path of a place in a pin, as the routes and the verbs take it. */
export const cidPathOf = ({ root, path }: Place): string => [root, ...path].join('/')
