/** `@NAME` is how a name stands among CIDs. */
export function plainName(text: string): string {
  return text.replace(/^@/, '')
}
