/** `@NAME` is how a name stands among CIDs. */
export function plainName(text: string): string {
  return text.replace(/^@/, '')
}

/** Content that cannot be the next version of its name gets a private name with this prefix. */
export const SET_APART = 'added~'
