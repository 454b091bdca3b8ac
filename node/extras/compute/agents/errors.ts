import { kairos } from '../../../../protocols/shared/advice.ts'
import { failed, invalid, refused, unhealthy, unreachable, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_AGENT_UNKNOWN: refused('The cell has no agent or collective with this name.', 404),
  E_AGENT_EXISTS: refused('An agent or a collective already has this name.'),
  E_AGENT_METHOD: invalid('The agent has no such method.'),
  E_AGENT_FAILED: failed('The step of the agent failed and was rolled back.', 422),
  E_AGENT_TOO_LARGE: invalid('A message, a script or a result is over its size limit.', 413),
  E_AGENT_BUSY: refused('The agent already has 1000 waiting messages, or the collective 10,000.', 503),
  E_AGENT_FULL: refused('The cell has no room for more agents, or for their code, state or messages.', 507),
  E_AGENT_RETRY_OLD: refused('The message was first sent more than five minutes ago, so it may have been handled.'),
  E_AGENT_REPLY_LOST: refused('A message with this id was already accepted, and the cell has no reply to it.'),
  E_AGENT_MOVED: unhealthy('The agent is moving or being updated; the message was not handled.'),
  E_AGENT_SUSPENDED: refused('The token that started the agent was withdrawn, so the agent waits for an update.'),
  E_AGENT_PAUSED: refused('The agent is paused, so it answers no questions.'),
  E_AGENT_NO_NODE: unhealthy('No node can run the agent.'),
  E_COLLECTIVE_SCALING: refused(
    `The collective scales by itself; ${kairos('collective autoscale NAME --off')} ends that.`,
  ),
  E_COLLECTIVE_QUEUE: refused('Messages still wait in the queue of the collective; try again when they are handled.'),
  E_FETCH_FAILED: unreachable('The request that an agent or a function sent out has failed.'),
  E_AGENT_SKILL: invalid('There is no such skill, or it cannot be used in this way.'),
}
