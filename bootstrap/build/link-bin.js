// `npx kairos` in a checkout: npm links the bins of dependencies, not of the package itself.
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'

const bin = new URL('../../node_modules/.bin/', import.meta.url)
if (existsSync(new URL('../../node_modules/', import.meta.url))) {
  mkdirSync(bin, { recursive: true })
  rmSync(new URL('kairos', bin), { force: true })
  if (process.platform === 'win32') writeStarters()
  else symlinkSync('../../node/bin.js', new URL('kairos', bin))
}

/** Windows lets few users make links, and starts no JavaScript by one: two small programs, as npm itself writes them. */
function writeStarters() {
  writeFileSync(new URL('kairos.cmd', bin), '@node "%~dp0\\..\\..\\node\\bin.js" %*\r\n')
  writeFileSync(new URL('kairos', bin), '#!/bin/sh\nexec node "$(dirname "$0")/../../node/bin.js" "$@"\n')
}
