import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { contentPath, isNamed } from '../../../../protocols/shared/content-path.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { unfollowName } from '../follow-routes.ts'
import { resolveName } from '../name-routes.ts'
import { removePin } from '../routes.ts'
import { remainingText } from '../text.ts'
import { each, type Show } from './cli-each.ts'
import { droppedText } from './cli-versions.ts'

export function registerRm(pin: Command, io: Io): void {
  const command = pin
    .command('rm <cid...>')
    .description(
      'remove your claim on a pin (CID or name), and the versions of added names that have it; the next `repo gc` deletes content that has no other claim',
    )
    .option(
      '--all-claims',
      'also remove the claims of features and the earlier versions of set names, which needs their rights',
    )
    .action((texts: string[], { allClaims }: { allClaims?: true }) =>
      each(io, texts, (text, show) => remove(io, text, allClaims, show)),
    )
  examples(command, 'kairos pin rm bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e', 'kairos pin rm photos')
}

async function remove(io: Io, text: string, allClaims: true | undefined, show: Show): Promise<void> {
  const client = createClient(io)
  // The node must see an added name, because the other names of the same content stay.
  const found =
    contentPath(text) === undefined && !isNamed(text)
      ? await client.ask(resolveName, { path: text || ' ', mayBeOld: true })
      : undefined
  const path = found?.kind === 'set' ? `@${text}` : (contentPath(text) ?? text)
  const follow = isNamed(path) ? await unfollowed(client, path) : undefined
  const isDone = follow !== undefined && !(follow.isPinned && allClaims)
  const document = isDone ? follow : await client.ask(removePin, { path: follow?.held ?? path, allClaims })
  const cid = 'cid' in document ? document.cid : document.held
  const stays = 'isPinned' in document && document.isPinned
  const said = isDone && stays ? `${follow.name} is followed no more; ` : ''
  const [{ remaining = [] }, versions] = [document, ('versions' in document && document.versions) || []]
  const added = Object.keys(('added' in document && document.added) || {})
  const others = added.filter((name) => !versions.some((dropped) => dropped.name === name))
  await show(document, () => {
    if (io.flags.quiet !== undefined) return cid
    const outcome =
      stays || remaining.length > 0 ? `${said}${remainingText(cid, remaining, others)}` : `unpinned ${cid}`
    return [outcome, ...droppedText(versions)].join('\n')
  })
  if (remaining.some(({ kind }) => kind !== 'owner' && kind !== 'name') && io.flags.json === undefined)
    advise(io, `${kairos(`pin rm ${cid} --all-claims`)} ends these claims, too`)
}

/** @returns undefined where no pin follows the name: then the content that it stands for is meant */
async function unfollowed(client: Client, name: string) {
  try {
    return await client.ask(unfollowName, { name })
  } catch (error) {
    if (/^E_(NAME_NOT_FOLLOWED|NOT_IN_ROLE)$/.test(codeOf(error))) return undefined
    throw error
  }
}
