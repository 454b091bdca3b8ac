/** I_c: |T|² at which a transducer becomes phase-locked (docs/internals/coherence.md §6). */
export const COLLAPSE_THRESHOLD = 0.95

/** |T|² below which a phase-locked transducer is released; the distance to I_c is the hysteresis. */
export const RELEASE_THRESHOLD = 0.9

/** With fewer independent samples noise alone passes I_c more often than once in a million (docs/internals/coherence.md P5). */
export const MIN_EFFECTIVE_SAMPLES = 18

/** tau_max of the Emissary, seconds. */
export const EMISSARY_TAU_MAX_S = 1

/** Greatest ||T_m|-|T_e|| at which T_sync may become phase-locked (configuration `sync.phase_threshold`). */
export const PHASE_THRESHOLD = 0.1

// These limits bound the memory that a configuration can demand for a ring of phasors and a block of readings.
export const MAX_LAG = 1 << 20
export const MAX_WINDOW_SAMPLES = 1 << 24
export const MAX_BLOCK = 1 << 20

// Beyond these limits ω·t is useless as an angle, because a double cannot hold the fraction of a turn.
export const MAX_TIME_S = Number.MAX_SAFE_INTEGER
export const MAX_OMEGA = 1e12

/** The journal records the coherence this often, in seconds. */
export const JOURNAL_PACE_S = 10
