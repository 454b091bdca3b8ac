/** The flags of `add` for a test that needs unpinned content wherever it does not give `--pin`. */
export function pinnedOnlyIfAsked(flags: readonly string[]): readonly string[] {
  return flags.includes('--pin') ? flags : ['--no-pin', ...flags]
}
