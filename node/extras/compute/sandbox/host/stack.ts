import { SourceMap, type SourceMapPayload } from 'node:module'
import { SOURCE_MAP, type Script } from '../script.ts'

/** The engine knows a bundle by this name, so a frame that is already translated stays as it is. */
export const BUNDLE = '[packed]'

const maps = new WeakMap<Script, SourceMap | undefined>()

function mapOf({ files }: Script): SourceMap | undefined {
  try {
    return new SourceMap({ version: 3, names: [], ...JSON.parse(files[SOURCE_MAP]!) } as SourceMapPayload)
  } catch {
    return undefined
  }
}

/** Points the frames of a stack trace at the files and lines that the script was packed from. */
export function inSource(script: Script, stack: string): string {
  return stack.replace(/\[packed\]:(\d+):(\d+)/g, (frame, line: string, column: string) => {
    const entry = maps.getOrInsertComputed(script, () => mapOf(script))?.findEntry(Number(line) - 1, Number(column) - 1)
    if (entry === undefined || !('originalSource' in entry)) return frame
    return `${entry.originalSource}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
  })
}
