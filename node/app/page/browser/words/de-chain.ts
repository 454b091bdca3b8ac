/** The German texts of the Chain room. */
export const deChain = {
  Resolutions: 'Beschlüsse',
  'Holds from epoch': 'Gilt ab Epoche',
  'Epoch {0}': 'Epoche {0}',
  'Signed by': 'Unterschrieben von',
  '{0}: {1} of the voting power': '{0}: {1} der Stimmen',
  'Reports of': 'Meldungen von',
  nobody: 'niemand',
  none: 'keine',
  Votes: 'Stimmen',
  Contradictions: 'Widersprüche',
  'There are no open motions.': 'Es wird über nichts abgestimmt.',
  Operators: 'Betreiber',
  Motions: 'Anträge',
  'Open until {0}': 'Offen bis {0}',
  'Withdraw it': 'Zurückziehen',
  'It waits for the vote of {0}.': 'Es fehlt noch die Stimme von {0}.',
  'Check a file': 'Eine Datei prüfen',
  'Verify a saved epoch in this browser. The file is not uploaded.':
    'Eine gespeicherte Epoche wird in dieser Seite geprüft. Die Datei wird nirgendwohin gesendet.',
  'Choose a file': 'Datei wählen',
  Epochs: 'Epochen',
  'Only the newest {0} epochs are shown. `kairos epoch ls --from HEIGHT` lists older ones.':
    'Nur die neuesten {0} Epochen werden gezeigt. `kairos epoch ls --from HEIGHT` listet ältere auf.',
  'No epoch is final yet.': 'Noch ist keine Epoche endgültig.',
  Epoch: 'Epoche',
  'Agreed frequency': 'Vereinbarte Frequenz',
  '{0} (an island)': '{0} (eine Insel)',
  '{0} without a name': '{0} ohne Namen',
  'Proposed by': 'Vorgeschlagen von',
  'Passed, takes effect at epoch {0}': 'Angenommen, gilt ab Epoche {0}',
  'Open until epoch {0}': 'Offen bis Epoche {0}',
  'Vote for it': 'Dafür stimmen',
  'Vote against it': 'Dagegen stimmen',
  'Proposed by {0}.': 'Antrag von {0}.',
  '{0} for it, {1} against it. {2}.': '{0} dafür, {1} dagegen. {2}.',
  'The chain tolerates faults in {0} of them.': '{0} von ihnen dürfen lügen, und die Kette hält doch.',
  Weight: 'Gewicht',
  Validators: 'Validatoren',
  'The file is genuine.': 'Die Datei ist echt.',
  'The chain halted after epoch {0}, and its operators recovered it at epoch {1}.':
    'Die Kette blieb nach Epoche {0} stehen, und ihre Betreiber haben sie mit Epoche {1} wiederhergestellt.',
  'The epoch was compared with the node’s own copy.': 'Es zählt, dass der Knoten dieselbe Epoche hat.',
  'Epochs are verified from {0} on, a checkpoint received from the node on {1}':
    'Epochen sind ab {0} geprüft, die der Knoten am {1} so genannt hat',
  'The genesis is too old to prove this epoch, so it was compared with the node’s own copy.':
    'Die Genesis ist als Beweis zu alt: es zählt, dass der Knoten dieselbe Epoche hat.',
  'The operators sign a shared record of the mesh, one epoch at a time. Anybody can verify it.':
    'Die Betreiber unterschreiben eine gemeinsame Aufzeichnung des Mesh, Epoche für Epoche. Jeder kann sie prüfen.',
  'With fewer than four operators, the chain relies on each of them.':
    'Mit weniger als vier Betreibern ist die Kette auf jeden von ihnen angewiesen.',
  'Epoch {0} of the mesh {1}, {2}. Signed by {3} of the voting power.':
    'Epoche {0} des Mesh {1}, {2}. Unterschrieben von {3} der Stimmen.',
  'Not before': 'Frühestens',
  'the proof is of another epoch': 'der Beweis gehört zu einer anderen Epoche',
} as const
