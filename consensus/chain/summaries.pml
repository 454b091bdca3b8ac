/*
 * One epoch's summary of a cell, from its sites' reports (summariser.ts) to the block that counts it (report-pool.ts).
 * Two of the three members are honest. The third proposes and signs anything. Summary n holds the sites 0 to n.
 * A tick is longer than a validator waits for a repetition, and a report may be one tick old.
 *
 * The votes that name a summary also date the block, because a vote after a halt keeps the old date (application.ts).
 * Defect 6 shows the failure without that rule.
 */
#define NEEDS_NO_MAJORITY (defect == 1)
#define SIGNS_OLD_REPORTS (defect == 2)
#define NAMES_WHAT_IS_NOT_REPEATED (defect == 3)
#define NAMES_AFTER_A_HALT (defect == 4)
#define NAMES_ITS_LOG_AGAIN (defect == 5)
#define HALTS_BETWEEN_THE_VOTES (defect == 6) /* assumed */

#define OPENED 3
byte now = OPENED;
byte made[SITES];                /* the date of each site's report; 0 before it has one */
bool holds[2 * SITES];           /* by honest member and site */
bool isSigned[SITES];            /* an honest member has signed this summary */
byte best, named, counted;       /* the sizes of summaries; 0 for none */
bool isFresh, isDecided;
byte votedAt;
bool wasRepeated[SITES];         /* history: the validator has received the summary in this tick */
bool namedLive;                  /* history: that held for the named summary */
byte i;

#define IS_YOUNG(site) (now - made[site] <= 1)
#define VIEW(unused) (named + 8 * counted)

inline invariants() { i = 0 }

inline tick() { /* step */
  !isDecided && now < OPENED + TICKS ->
  now++; isFresh = isFresh && NAMES_WHAT_IS_NOT_REPEATED;
  for (i : 0 .. SITES - 1) { wasRepeated[i] = false }; skip
}

inline report(site, isOld) { /* step: site < SITES, isOld < 2 */
  !isDecided && made[site] == 0 -> made[site] = (isOld -> 1 : now)
}

inline hear(member, site) { /* step: member < 2, site < SITES */
  !isDecided && made[site] > 0 -> holds[member * SITES + site] = true
}

/* The real code's answer is an argument, so the guard must hold the whole rule. It covers up to three sites. */
#define MAY_USE(m, n, s) (s > n || (holds[m * SITES + s % SITES] && (IS_YOUNG(s % SITES) || SIGNS_OLD_REPORTS)))
inline propose(member, n, signs) { /* step: member < 2, n < SITES, signs < 2 */
  !isDecided && signs == (MAY_USE(member, n, 0) && MAY_USE(member, n, 1) && MAY_USE(member, n, 2)) ->
  isSigned[n] = isSigned[n] || signs
}

/* The liar sends the summary with its own signature and all that it has got. */
inline publish(n) { /* step: n < SITES */
  !isDecided -> wasRepeated[n] = true;
  if
  :: (isSigned[n] || NEEDS_NO_MAJORITY) && (!isFresh || n >= best) -> best = n + 1; isFresh = true
  :: else
  fi
}

inline restart() { /* step */
  !isDecided -> best = named; isFresh = NAMES_ITS_LOG_AGAIN && named > 0
}

/* A vote of a later round replaces the earlier one. */
inline vote() { /* step */
  !isDecided ->
  named = (isFresh && (now - OPENED <= 1 || NAMES_AFTER_A_HALT) -> best : 0);
  votedAt = now; namedLive = named > 0 && wasRepeated[named - 1]
}

/* A block counts only young reports that an honest member has verified, and that their cell was still repeating. */
inline decide() { /* step */
  !isDecided && votedAt > 0 && (votedAt == now || HALTS_BETWEEN_THE_VOTES) ->
  isDecided = true; counted = named;
  for (i : 1 .. counted) { assert(namedLive && IS_YOUNG(i - 1) && (holds[i - 1] || holds[SITES + i - 1])) }; skip
}
