// Virtual time, in seconds, and seeded randomness. Events run on behalf of a tab, or of nobody.

/** The random numbers of `seed`, from 0 to below 1: a counter through MurmurHash3's finalizer. */
export function randomOf(seed) {
  let counter = Math.imul(seed, 0x2545f491);
  const next = () => {
    counter = counter + 0x9e3779b9 | 0;
    let bits = Math.imul(counter ^ counter >>> 16, 0x85ebca6b);
    bits = Math.imul(bits ^ bits >>> 13, 0xc2b2ae35);
    return ((bits ^ bits >>> 16) >>> 0) / 2 ** 32;
  };
  next.between = (low, high) => low + next() * (high - low);
  next.logarithmic = (low, high) => low * (high / low) ** next();
  next.pick = (list) => list[Math.floor(next() * list.length)];
  return next;
}

/** The longest chain of promises that a page's modules start in one event. */
const PROMISE_DEPTH = 12;

export const time = {
  now: 0,
  /** The tab whose code runs. */
  tab: undefined,
  /** The present event has started promises, which must settle before another tab's code runs. */
  hasPromises: false,
  /** The events of each millisecond. */
  slots: [],
  millisecond: 0,
  index: 0,

  reset() {
    Object.assign(this, { now: 0, tab: undefined, slots: [], millisecond: 0 });
  },

  /** Returns the event; one without its `action` is cancelled. */
  after(seconds, tab, action) {
    const event = { tab, action };
    (this.slots[this.millisecond + Math.max(1, Math.round(seconds * 1000))] ??= []).push(event);
    return event;
  },

  /** Runs `events` before any other. */
  runNext(events) {
    this.slots[this.millisecond].splice(this.index + 1, 0, ...events);
  },

  every(seconds, action) {
    this.after(seconds, undefined, () => {
      this.every(seconds, action);
      action();
    });
  },

  async pass(seconds) {
    for (const end = this.millisecond + seconds * 1000; this.millisecond < end;) {
      const events = this.slots[++this.millisecond];
      this.now = this.millisecond / 1000;
      if (!events) continue;
      for (this.index = 0; this.index < events.length; this.index++) {
        const event = events[this.index];
        if (!event.action || event.tab?.isClosed) continue;
        if (event.tab?.frozenEvents) {
          event.tab.frozenEvents.push(event);
          continue;
        }
        this.tab = event.tab;
        event.action();
        if (this.hasPromises) for (let turn = 0; turn < PROMISE_DEPTH; turn++) await undefined;
        this.hasPromises = false;
      }
      this.slots[this.millisecond] = undefined;
    }
  },
};
