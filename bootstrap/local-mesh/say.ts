/** Notes go to stderr, because stdout holds the document of `--json`. */
export const say = (text: string): void => void process.stderr.write(`${text}\n`)
