// @ts-check
// The offset between the gateway's clock and the page's, measured as NTP does. Times are in seconds.

const SAMPLE_COUNT = 10;

/** The page's clock. */
export const now = () => performance.now() / 1000;

export class ClockOffset {
  /** The gateway's Unix time minus its own clock. @type {number | undefined} */
  unixOffset;
  /** @type {{ offset: number, roundTrip: number }[]} */
  #samples = [];

  /**
   * The gateway has answered with `gatewayTime` between the page's times `sent` and `received`.
   * @param {number} sent
   * @param {number} gatewayTime
   * @param {number} received
   */
  add(sent, gatewayTime, received) {
    const sample = { offset: (sent + received) / 2 - gatewayTime, roundTrip: received - sent };
    this.#samples = [...this.#samples.slice(1 - SAMPLE_COUNT), sample];
  }

  /** The gateway's Unix time now; undefined while that is not known. */
  get unixTime() {
    const offset = this.toLocal(0);
    return offset === undefined || this.unixOffset === undefined ? undefined : now() - offset + this.unixOffset;
  }

  /** The shortest recent round trip; undefined before the first. */
  get roundTrip() {
    return this.#samples.length === 0 ? undefined : Math.min(...this.#samples.map(({ roundTrip }) => roundTrip));
  }

  /**
   * The page's time at `gatewayTime`, by the answer that waited least in queues; undefined before the first.
   * @param {number} gatewayTime
   */
  toLocal(gatewayTime) {
    if (this.#samples.length === 0) return undefined;
    return gatewayTime + this.#samples.reduce((best, each) => each.roundTrip < best.roundTrip ? each : best).offset;
  }
}
