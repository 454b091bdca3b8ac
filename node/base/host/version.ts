import { readFileSync } from 'node:fs'

/** Raise this with every change that is incompatible with the previous release. */
export const PROTOCOL_VERSION = 1

/** It is read once, because an upgrade replaces the package file under a running node. */
let running: string | undefined

/** The running version. The package file is two folders up in a checkout, three in a build (`dist/node/base/host`). */
export function version(): { version: string; protocolVersion: number; node: string; system: string } {
  running ??= (JSON.parse(readFileSync(packageFile(), 'utf8')) as { version: string }).version
  return {
    version: running,
    protocolVersion: PROTOCOL_VERSION,
    node: process.versions.node,
    system: `${process.platform} ${process.arch}`,
  }
}

export function packageFile(): URL {
  return new URL(
    import.meta.url.endsWith('.ts') ? '../../../package.json' : '../../../../package.json',
    import.meta.url,
  )
}
