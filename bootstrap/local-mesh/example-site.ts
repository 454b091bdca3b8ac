import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const PAGE = `<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>A site in the mesh</title>
<style>:root{color-scheme:light dark}body{font:18px/1.6 system-ui;max-width:40rem;margin:4rem auto;padding:0 1rem}</style>
<h1>This site lives in the mesh</h1>
<p>A cell of your local mesh has pinned this page and marked it as public. The gateway of its first node serves the page, and
the address contains its CID. Other content stays in its cell until it is shared.</p>
<p>To publish a folder of your own, run these commands:</p>
<pre>export KAIROS_PATH=.kairos/local-mesh/alpha-1
npx kairos gateway url "$(npx kairos add -rQ FOLDER --public)"</pre>
</html>
`

/** Publishes a small site on the node's gateway. It never rejects, because the mesh works without the site. */
export async function publishExample({ path }: PlacedNode, root: string, signal: AbortSignal): Promise<void> {
  try {
    const site = join(root, 'example-site')
    await mkdir(site, { recursive: true })
    await writeFile(join(site, 'index.html'), PAGE)
    await kairos(path, ['add', '-rQ', site, '--name', 'example site', '--pin', '--public'], signal)
  } catch (error) {
    if (!signal.aborted) say(`the example site is not published: ${messageOf(error)}`)
  }
}
