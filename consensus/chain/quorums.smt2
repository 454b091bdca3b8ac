; The arithmetic of quorums, for all sizes. Each claim asserts a counterexample: z3 must find none if the claim
; "holds", and one if it "fails". A line that starts with "code" quotes the source that a definition restates, and
; `npm run prove` fails when that source changes.

; code consensus/chain/validators.ts: return power * 3 > total * 2
(define-fun quorum ((power Int) (total Int)) Bool (> (* 3 power) (* 2 total)))
; code consensus/chain/validators.ts: return power * 3 > total
; code consensus/chain/reports.ts: filter(({ power }) => isOneHonest(power, total))
(define-fun oneHonest ((power Int) (total Int)) Bool (> (* 3 power) total))
; code consensus/chain/recovery/recoverer.ts: return 3 * totalPower(signers) >= totalPower(validators)
(define-fun couldHalt ((power Int) (total Int)) Bool (>= (* 3 power) total))
; code consensus/light/recovery.ts: if (known * 2 > whole) return
(define-fun crosses ((power Int) (total Int)) Bool (> (* 2 power) total))
; code consensus/chain/summaries/summary-count.ts: collapsed: totalWeight > 0 && 3 * best.weight >= 2 * totalWeight
; code consensus/chain/summaries/summary-count.ts: totalWeight: total * parts
; code consensus/chain/summaries/summary-count.ts: Math.floor((operator.weight * parts) / summary.sites)
; code consensus/chain/sites.ts: collapsed: totalWeight > 0 && 3 * agreeingWeight >= 2 * totalWeight
(define-fun collapsed ((weight Int) (total Int)) Bool (and (> total 0) (>= (* 3 weight) (* 2 total))))

; Two sets of validators, A and B, divide the power into four parts. Liars hold some of each part.
(declare-const both Int) (declare-const onlyA Int) (declare-const onlyB Int) (declare-const neither Int)
(declare-const lyingBoth Int) (declare-const lyingA Int) (declare-const lyingRest Int)
(assert (and (<= 0 lyingBoth both) (<= 0 lyingA onlyA) (<= 0 onlyB) (<= 0 neither) (<= 0 lyingRest (+ onlyB neither))))
(define-fun total () Int (+ both onlyA onlyB neither))
(define-fun A () Int (+ both onlyA))
(define-fun B () Int (+ both onlyB))
(define-fun honestA () Int (- A lyingBoth lyingA))
(define-fun fewLiars () Bool (< (* 3 (+ lyingBoth lyingA lyingRest)) total))
(assert (> total 0))

(push) (echo "holds: two certificates share an honest validator")
(assert (and fewLiars (quorum A total) (quorum B total) (= both lyingBoth))) (check-sat) (pop)

(push) (echo "fails: the same, if liars may hold more than a third")
(assert (and (quorum A total) (quorum B total) (= both lyingBoth))) (check-sat) (pop)

(push) (echo "holds: the honest validators can make a certificate alone")
(assert (and fewLiars (not (quorum (- total lyingBoth lyingA lyingRest) total)))) (check-sat) (pop)

(push) (echo "holds: a block must carry a report that all honest signers of the certificate name")
(assert (and fewLiars (quorum A total) (not (oneHonest honestA total)))) (check-sat) (pop)

(push) (echo "holds: an honest validator has every report that a block must carry")
(assert (and fewLiars (oneHonest A total) (= honestA 0))) (check-sat) (pop)

(push) (echo "fails: the same, if a third of the certificate's power were enough")
(assert (and fewLiars (quorum A total) (oneHonest (+ lyingBoth lyingA) A))) (check-sat) (pop)

(push) (echo "holds: the old chain has no certificate without the signers of a recovery who hold a third")
(assert (and (couldHalt A total) (quorum B total) (= both 0))) (check-sat) (pop)

(push) (echo "fails: the same for signers who hold less")
(assert (and (> A 0) (quorum B total) (= both 0))) (check-sat) (pop)

(push) (echo "holds: liars alone cannot lead a member away from a live chain")
(assert (and fewLiars (couldHalt A total) (= honestA 0))) (check-sat) (pop)

(push) (echo "holds: two recoveries that a verifier crosses share a signer")
(assert (and (crosses A total) (crosses B total) (= both 0))) (check-sat) (pop)

(push) (echo "fails: the same, if a third of the power were enough")
(assert (and (oneHonest A total) (oneHonest B total) (= both 0))) (check-sat) (pop)

; The group around one report is summed report by report, with all reports and with those that have arrived. A missing
; summary is a set of missing reports. By induction from 0 = 0, the second sum never exceeds the first.
(declare-const ofAll Int) (declare-const ofArrived Int) (declare-const weight Int)
(declare-const isNear Bool) (declare-const hasArrived Bool)
(declare-const bestOfAll Int) (declare-const arrivedWeight Int)

(push) (echo "holds: a missing report or summary never makes a group heavier")
(assert (and (<= ofArrived ofAll) (>= weight 0)))
(assert (> (+ ofArrived (ite (and isNear hasArrived) weight 0)) (+ ofAll (ite isNear weight 0)))) (check-sat) (pop)

; The centre of the best group that arrived is a report, so its whole group is among those of all reports.
(assert (and (<= 0 ofArrived ofAll bestOfAll total) (<= ofArrived arrivedWeight total)))

(push) (echo "holds: missing reports or summaries cannot cause a collapse")
(assert (and (collapsed ofArrived total) (not (collapsed bestOfAll total)))) (check-sat) (pop)

(push) (echo "fails: the same, if only the weight that arrived were counted")
(assert (and (collapsed ofArrived arrivedWeight) (not (collapsed bestOfAll total)))) (check-sat) (pop)

; Unless the policy fixes the rhythm, the one with the most weight counts. Any other has at most the remaining weight.
(declare-const otherRhythm Int)
(push) (echo "holds: the rhythm of a collapse also wins when all reports arrive")
(assert (and (collapsed ofArrived total) (<= (+ ofAll otherRhythm) total) (>= otherRhythm ofAll))) (check-sat) (pop)

(declare-const share Int) (declare-const sites Int) (declare-const reporting Int)
(push) (echo "holds: the reports of a summary never weigh more than their operator")
(assert (and (>= share 0) (>= weight 0) (<= 0 reporting sites) (<= (* share sites) weight)))
(assert (> (* share reporting) weight)) (check-sat) (pop)

; The mesh as the reference. A is the weight that one locked site is in step with, itself included, and B that of another.
; code node/sensing/signals/reference/rules.ts: (taken += weight) >= NEEDED_WEIGHT
(push) (echo "holds: two honest sites that lock to the mesh are in step with a common honest site")
(assert (and fewLiars (collapsed A total) (collapsed B total) (= both lyingBoth))) (check-sat) (pop)

(push) (echo "fails: the same, if half of the weight were enough")
(assert (and fewLiars (crosses A total) (crosses B total) (= both lyingBoth))) (check-sat) (pop)

(push) (echo "holds: liars cannot keep honest sites that are in step from a lock")
(assert (and fewLiars (not (collapsed (- total lyingBoth lyingA lyingRest) total)))) (check-sat) (pop)

; A is now the weight that has a frequency. At least half of it lies at or below the median, and more than half at or above.
; If the median were outside the honest values, one of these halves would consist of liars.
; code consensus/chain/reference.ts: 3 * weightOf(measured) < 2 * totalWeight
; code consensus/chain/reference.ts: 2 * (below += weight) >= total
(define-fun liarsHoldHalf () Bool (>= (* 2 (+ lyingBoth lyingA)) A))
(push) (echo "holds: the agreed frequency lies between those of two honest sites")
(assert (and fewLiars (collapsed A total) liarsHoldHalf)) (check-sat) (pop)

(push) (echo "fails: the same, if any weight could name a frequency")
(assert (and fewLiars (> honestA 0) liarsHoldHalf)) (check-sat) (pop)

; A is now the weight that cannot compare the heaviest rhythm. It holds only liars, or else the honest sites whose rhythm
; the liars of B have outweighed.
; code consensus/chain/reference.ts: 3 * weightOf(others) < totalWeight
(push) (echo "holds: liars cannot turn the policy auto back to the oscillator")
(assert (and fewLiars (couldHalt A total) (= both 0)))
(assert (or (= honestA 0) (and (<= B lyingRest) (<= honestA B)))) (check-sat) (pop)

(push) (echo "fails: the same, if one site were enough")
(assert (and fewLiars (> A 0) (= honestA 0))) (check-sat) (pop)
