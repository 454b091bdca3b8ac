/** The path of the page, such as `/`, or `/kairos/` behind a proxy. Rooms are told apart by the fragment alone. */
const BASE = 'location' in globalThis ? new URL('.', location.href).pathname : '/'

/** @param path - as the node knows it, from `/` on @returns the path that this browser must ask for */
export function addressOf(path: string): string {
  return BASE + path.slice(1)
}

/** The name of something that the browser stores for this node: a proxy may offer several nodes under one origin. */
export function storedAs(name: string): string {
  return BASE === '/' ? name : `${BASE} ${name}`
}
