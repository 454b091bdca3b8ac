/** The size limit of a whole encoded epoch. A larger proposal is refused. */
export const MAX_BLOCK_BYTES = 1_048_576
export const MAX_HEADER_BYTES = 3240
/** All of a state's lists at their limits take less. */
export const MAX_STATE_BYTES = 655_360
export const MAX_OPERATORS = 64
export const MAX_VALIDATORS = 64
/** Σ of the members of all operators. */
export const MAX_MEMBERS = 1024
/** The limit on members of one operator. */
export const MAX_CELL_MEMBERS = 64
export const MAX_CELL_VALIDATORS = 16
/** Σ weights stays below, so that weighted Q1.30 sums fit 64 bits (docs/internals/coherence.md P11). */
export const MAX_TOTAL_WEIGHT = 2 ** 33

/** The most that the extended certificate takes of a block, however many validators and reporters there are. */
export const NAMING_BYTES = 440 * 1024
/** A reporter's number and a digest. */
export const NAMED_BYTES = 34
export const MAX_EXTENSION_BYTES = 65_536
export const MAX_CERTIFICATE_BYTES = NAMING_BYTES + 16_384
/** Whole envelope of a report (`/kairos/phase/1`). */
export const MAX_REPORT_BYTES = 512
export const MAX_REPORTS = 1024
/** The limit on the sites of one cell, and on the reports in all summaries of an epoch. */
export const MAX_CELL_SITES = 2048
export const MAX_SUMMARISED_SITES = 32_768
/** The limit on the rhythms in one summary. */
export const MAX_RHYTHMS = 32
/** The summaries of an epoch fit into a block, because their reports and their signers are limited in total. */
export const MAX_SUMMARY_BYTES = 4096 + 8 * MAX_CELL_SITES
/** A header names this many dissenters. A summary that is too large to name all its sites names this many of them. */
export const MAX_HEADER_DISSENTERS = 12
export const MAX_SUMMARY_DISSENTERS = 64
/** The value of a clock whose T_sync is 1. */
export const MAX_CLOCK_VALUE = 203
/** A header names this many groups of a split. */
export const MAX_SPLIT_GROUPS = 4
/** The highest rhythm of a policy, in rad/s. */
export const MAX_OMEGA = 1e15
/** Attestations, governance and evidence of one block together: what the reports leave. */
export const MAX_SUNDRY_BYTES = 49_152

export const MAX_ATTESTATION_BYTES = 32_768
export const MAX_REVOKED_AT_ONCE = 64
export const MAX_REVOKED = 4096
/** The limit on remembered keys that voted twice. Beyond it, the oldest are dropped. */
export const MAX_OUT = 512

export const MAX_COMMAND_BYTES = 4096
export const MAX_COMMANDS = 64
export const MAX_MOTIONS = 32
export const MAX_RESOLUTIONS = 64
/** Retained motions of one operator, so that it cannot keep the others from moving. */
export const MAX_MOTIONS_OF_CELL = 4
/** Members that a new operator is brought in with. */
export const MAX_FIRST_MEMBERS = 32
/**
 * A move is accepted for this many epochs after the one that it was signed on, and its motion is remembered as long.
 */
export const MOVE_WINDOW = 256
/** How far ahead a motion may expire or take effect. */
export const MAX_MOTION_HEIGHTS = 2_000_000

export const MAX_EVIDENCE_BYTES = 512
export const MAX_EVIDENCE = 16
/** Older evidence is void, so that what was seen need not be kept for good. */
export const EVIDENCE_HEIGHTS = 100_000

/** A recovery names at most this many of the latest blocks that each signer has precommitted. */
export const MAX_PRECOMMITTED = 4

/** A Date's last instant, Unix ms. */
export const MAX_TIME = 8.64e15
export const MAX_ROUND = 2 ** 31 - 1
