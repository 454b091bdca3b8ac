import { mkdirSync, writeFileSync } from 'node:fs'
import { freePort } from '../ports.ts'
import type { Stage } from '../processes.ts'

export const docsOf = (stage: Stage, node: string, path = ''): string => stage.path(`${node}-docs`, path)

/**
 * Sets up the desktop `desk` with the folder `docs`, and the writers `ash` and `bay`. One laptop is a full node that
 * sleeps, and the other a limited member, as the desktop application makes one. Each node keeps its port.
 */
export async function setUpLaptops(stage: Stage, start: (node: string) => Promise<unknown>): Promise<void> {
  const listen = async () => ['--profile', 'test', '--listen', `/ip4/127.0.0.1/tcp/${await freePort()}`]
  await stage.did('desk', ['init', '--name', 'desk', '--cell', 'home', ...(await listen())])
  await start('desk')
  mkdirSync(docsOf(stage, 'desk'))
  for (const name of ['report', 'old']) writeFileSync(docsOf(stage, 'desk', name), 'first')
  const { id } = await stage.json<any>('desk', ['folder', 'add', docsOf(stage, 'desk'), '--name', 'docs'])
  const kinds = { ash: ['--sleeps'], bay: ['--role', 'light', '--allow', `folder.sync:${id}`] }
  for (const [name, flags] of Object.entries(kinds)) {
    const ticket = (await stage.did('desk', ['invite', '-q', ...flags])).trim()
    await stage.did(name, ['join', ticket, '--name', name, ...(await listen())])
    await start(name)
    await stage.did('desk', ['folder', 'share', 'docs', name, '--as', 'writer'])
    await stage.did(name, ['folder', 'join', 'docs', docsOf(stage, name)])
  }
  for (const name of ['desk', 'ash', 'bay']) await stage.did(name, ['folder', 'status', 'docs', '--wait'])
}
