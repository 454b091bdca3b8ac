/*
 * A site (node/sensing/coherence/reports/own-reports.ts) and a validator of a quiet chain (pace.ts). The signal has the value 1 or 2,
 * and 0 stands for no report. Idle epochs may never come. A tick is longer than a validator waits for a repetition, and
 * two ticks are longer than a site repeats an outdated report.
 */
#define REPEATS_AFTER_A_RESTART (defect == 1)
#define SIGNS_AGAIN_AFTER_A_RESTART (defect == 2)
#define NEVER_WITHDRAWS (defect == 3)
#define SENDS_NO_WAKE_UP (defect == 4) /* never ends */
#define WITHDRAWS_IN_SILENCE (defect == 5) /* never ends */
#define IGNORES_NEW_VALUES (defect == 6) /* never ends */

/* The site */
byte value = 1;
byte standing;                   /* the report that it repeats */
bool hasSigned, hasStored;       /* for the open epoch, and ever */
byte unconfirmed;                /* ticks since the report last described the signal */
byte signatures;                 /* history: for the open epoch */
bool isFromEarlierRun;           /* history */
byte restarts;

/* The validator */
byte offered, previous;          /* the reports that it holds for the open epoch, and for the last one */
bool isFresh, hasHeard;
byte named, counted;
byte wanted;                     /* the number of epochs that wake-ups have asked for */

#define IS_NEWS(report) (report > 0 && report != counted && !IGNORES_NEW_VALUES)
#define IS_BUSY (wanted > 0 || IS_NEWS(offered) || IS_NEWS(previous))
#define VIEW(unused) (IS_BUSY + 2 * counted)
/* The chain counts the present value, and rests. */
#define ENDED (counted == value && !IS_BUSY)

inline invariants() { assert(signatures <= 1) }

inline change() { /* step */
  true -> value = 3 - value
}

inline tick() { /* step */
  true -> isFresh = false; unconfirmed = (unconfirmed < 2 -> unconfirmed + 1 : 2)
}

inline restart() { /* step */
  restarts < RESTARTS -> restarts++;
  hasSigned = hasStored && !SIGNS_AGAIN_AFTER_A_RESTART;
  standing = (REPEATS_AFTER_A_RESTART -> standing : 0); isFromEarlierRun = true
}

inline prepare() {
  if
  :: !hasSigned ->
    hasSigned = true; hasStored = true; signatures++; standing = value; unconfirmed = 0; isFromEarlierRun = false
  :: hasSigned && unconfirmed == 2 && !NEVER_WITHDRAWS -> standing = 0
  :: else -> unconfirmed = (standing == value -> 0 : unconfirmed)
  fi
}

inline speakUnheard() { /* step */
  true -> prepare()
}

/* A site sends only a report of this run that has lately described its signal. */
inline speak() { /* fair step */
  true -> prepare(); hasHeard = true;
  if
  :: standing == 0 -> wanted = (WITHDRAWS_IN_SILENCE -> wanted : 3)
  :: else ->
    assert(!isFromEarlierRun && unconfirmed < 2);
    offered = standing; isFresh = true;
    wanted = (wanted == 0 && standing != value && !SENDS_NO_WAKE_UP -> 1 : wanted)
  fi
}

inline advance() {
  counted = named; named = (isFresh -> offered : 0); previous = offered;
  offered = 0; isFresh = false; hasHeard = false; wanted = (wanted > 0 -> wanted - 1 : 0);
  hasSigned = false; signatures = 0; standing = 0
}

/* Validators wait for a site that has reported lately. */
inline decide() { /* fair step */
  IS_BUSY && hasHeard -> advance()
}

/* An idle epoch, one that somebody else wants, or one for which the site is too late. */
inline decideAnyway() { /* step */
  true -> advance()
}
