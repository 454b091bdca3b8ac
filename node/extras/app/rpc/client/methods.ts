/** The methods of the API. In the package, `bootstrap/build/client-types.js` replaces this with the type of every method. */
export interface Methods {
  // oxlint-disable-next-line no-explicit-any -- the build supplies the types
  [name: string]: any
}
