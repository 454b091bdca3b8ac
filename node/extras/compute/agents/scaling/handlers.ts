import { execute, requestOf } from '../../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { demandMembers, find, membersOf, settled } from '../collectives.ts'
import type { Context } from '../context.ts'
import { checkMessage, requireStored } from '../handlers.ts'
import { queues, type Queue } from '../records.ts'
import { autoscaleCollective, sendToCollective } from '../routes.ts'
import { checkMethod, settingsOf } from '../settings.ts'
import { VERDICT } from '../steps/step-commands.ts'
import { collectiveBound, collectiveSend } from './commands.ts'

const PER_MEMBER = 10

/** A bound that is not given keeps its value. */
function boundsOf({ off, ...given }: Omit<ParamsOf<typeof autoscaleCollective>, 'name'>, before: Queue | undefined) {
  const invalid = (message: string): CodedError =>
    new CodedError('E_INVALID_INPUT', message, { hint: 'give bounds such as --min 1 --max 16, or only --off' })
  if (off === true && Object.keys(given).length > 0) throw invalid('--min and --max cannot be combined with --off')
  if (off === true) return null
  const { min = 1, max, perMember = PER_MEMBER } = { ...before, ...given }
  if (max === undefined) throw invalid('the upper bound is missing')
  if (max < min) throw invalid(`the upper bound ${max} is below the lower bound ${min}`)
  return { min, max, perMember }
}

export function scalingHandlers(context: Context): Handler[] {
  const { cell } = context
  return [
    serve(autoscaleCollective, async ({ params: { name, ...params }, signal }) => {
      await find(context, name)
      await cell.submit(requestOf(collectiveBound, { name, bounds: boundsOf(params, queues.get(cell.tree, name)) }))
      return settled(context, name, signal)
    }),
    serve(sendToCollective, async ({ params, caller }) => {
      const { name, method, arg, id, sentAt = null } = params
      checkMessage(context, params)
      checkMethod(name, settingsOf(await find(context, name)), method)
      const queue = queues.get(cell.tree, name)
      if (queue === undefined)
        throw new CodedError('E_INVALID_INPUT', `${name} has no queue, because it does not scale by itself`, {
          hint: `run ${kairos(`collective autoscale ${name} --max 16`)}, or send to a member such as ${name}.0`,
        })
      demandMembers(caller, 'agent.call', membersOf(name, queue.max))
      const vault = await context.store.vault()
      const message = vault.seal(JSON.stringify({ method, arg, from: caller.name }))
      const hash = id === undefined ? null : vault.hash(`${name}/${id}`)
      const verdict = await execute(cell, collectiveSend, { agent: name, message, hash, sentAt })
      requireStored(name, verdict)
      return { name, isRepeated: verdict === VERDICT.repeated }
    }),
  ]
}
