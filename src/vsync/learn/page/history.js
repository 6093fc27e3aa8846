// The runs that a student has made on one page, in all tabs and with all servers.
//
// Each run is kept under a key of its own, which has its moves. So tabs never write over each other's runs, as they would
// in one shared list. A run that is only continued gives way to the longer one. One that was replaced stays,
// and so does a win whose moves are continued with the right protocol.
"use strict";

const EARLIER_RUNS_MAX = 20;
const allMoves = run => [...run.moves, ...run.ahead];
const continuesRun = (moves, earlier) => earlier.every((move, place) => moves[place] === move);

class RunHistory {
  // The run that Reset has last discarded in this tab, by page.
  static resets = new Map(inThisTab("resets"));

  // The page's latest run is kept under the `key`. A run that has no more than the moves of the `start` is nobody's work.
  constructor(key, start) {
    Object.assign(this, { key, start, page: `${DATA.course.backend.course ?? location.pathname} ${storedAs(key)}`, shown: null });
  }

  keyOf(run) {
    return `${this.key}: ${allMoves(run)}`;
  }

  // The stored runs, the newest first.
  get stored() {
    return keptUnder(`${this.key}: `).filter(run => run.version === WORK_VERSION).sort((one, other) => other.time - one.time);
  }

  // Releases up to 0.13.0 kept only the latest run, and the one that it had replaced. They count until a new one is kept.
  get ofVersion1() {
    const latest = kept(this.key), replaced = kept(`${this.key} replaced`);
    return latest && !latest.version ? [latest, replaced && { ...replaced, isReplaced: true }].filter(Boolean) : [];
  }

  // The runs other than the one that this tab shows.
  get earlier() {
    const isOther = run => String(allMoves(run)) !== String(this.shown ? allMoves(this.shown) : this.start);
    return [...this.ofVersion1, ...this.stored].filter(run => this.isWork(run) && isOther(run)).slice(0, EARLIER_RUNS_MAX);
  }

  get beforeReset() {
    return RunHistory.resets.get(this.page);
  }

  isWork(run) {
    return !continuesRun(this.start, allMoves(run));
  }

  // Keeps the run that this tab shows from now on.
  keep(run, isReset) {
    const before = this.shown;
    for (const old of this.ofVersion1.reverse()) this.store(old);
    if (before && !continuesRun(allMoves(run), allMoves(before))) {
      this.store({ ...before, isReplaced: true });
      if (isReset) inThisTab("resets", [...RunHistory.resets.set(this.page, before)]);
    } else if (before && this.isWork(before) && this.keyOf(before) !== this.keyOf(run)) {
      const shorter = kept(this.keyOf(before)), isWinOfOtherProtocol = shorter?.violated?.length && shorter.protocol !== run.protocol;
      if (!shorter?.isReplaced && !isWinOfOtherProtocol) keep(this.keyOf(before), null);
    }
    this.store(this.shown = run);
    keep(this.key, { ...run, version: WORK_VERSION });
    for (const oldest of this.stored.slice(EARLIER_RUNS_MAX + 1)) keep(this.keyOf(oldest), null);
  }

  // `violated` is about all moves of the run. After Back, it is known only from the time when the run was at its end.
  // A win stays a win when its moves are tried with the right protocol.
  store(run) {
    if (!this.isWork(run)) return;
    const old = kept(this.keyOf(run)), isReplaced = !!(run.isReplaced || old?.isReplaced);
    const entry = run.protocol === "right" && old?.violated?.length ? old : run, { protocol, moves, ahead } = entry;
    const violated = entry.violated ?? (old?.protocol === protocol ? old.violated : undefined);
    const time = Math.max(Date.now(), (this.stored[0]?.time ?? 0) + 1);  // the clock may stand still, or be set back
    keep(this.keyOf(run), { version: WORK_VERSION, protocol, moves, ahead, violated, time, isReplaced });
  }
}
