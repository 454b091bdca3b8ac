import { CERTIFICATE_COMMANDS } from './certificates.ts'
import { createCommandTable, defineCommand, type CommandOf as CommandOfDefinition } from './command-table.ts'
import { EPOCH_COMMANDS } from './epochs.ts'
import { rootSchema, whole } from './fields.ts'
import { LABEL_COMMANDS } from './labels.ts'
import { MEMBER_COMMANDS } from './members.ts'
import { PIN_COMMANDS } from './pins.ts'

const noop = defineCommand({ type: 'noop', since: 1, schema: {}, grows: 0, apply: () => ({ ok: true }) })

/**
 * The root of the leader's state at an index. Its result is the same everywhere, and only a member whose own root
 * differs stops: otherwise comparing states would make them differ.
 */
export const checkpoint = defineCommand({
  type: 'checkpoint',
  since: 1,
  schema: { index: whole, root: rootSchema },
  grows: 0,
  apply: () => ({ ok: true }),
})

/** What every cell can agree on. Features add theirs: `createCommandTable([...CORE_COMMANDS, ...])`. */
export const CORE_COMMANDS = [
  noop,
  checkpoint,
  ...MEMBER_COMMANDS,
  ...CERTIFICATE_COMMANDS,
  ...LABEL_COMMANDS,
  ...PIN_COMMANDS,
  ...EPOCH_COMMANDS,
] as const

export type Command = CommandOfDefinition<(typeof CORE_COMMANDS)[number]>

/** The core commands, without those of features. */
export const CORE_TABLE = createCommandTable(CORE_COMMANDS)
export const { codec: commandCodec, versionOf } = CORE_TABLE
