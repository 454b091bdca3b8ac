/** `@NAME` is how a name stands among CIDs. */
export function plainName(text: string): string {
  return text.replace(/^@/, '')
}

/** Spells a name for a suggested command, which would take a first dash for a flag, and drop a first `@`. */
export function nameWord(name: string): string {
  return /^[-@]/.test(name) ? `@${name}` : name
}

/** Content that cannot be the next version of its name gets a private name with this prefix. */
export const SET_APART = 'added~'
