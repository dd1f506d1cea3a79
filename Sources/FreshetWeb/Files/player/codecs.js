// @ts-check
// Which tracks the gateway must transcode for this browser.

/** @typedef {{ kind: "video" | "audio", name: string, codec: string | null }} Track */
/** @typedef {"off" | "audio" | "all"} Transcoding */
/**
 * @typedef {object} Failure
 * @property {string} message The browser's.
 * @property {boolean} hasPlayed
 * @property {boolean} [isCertain] It would happen again.
 */

/** @param {Track} track */
export const mediaType = ({ kind, codec }) => `${kind}/mp4; codecs="${codec}"`;

/** Failures in a row after which the browser's word for a codec is not believed. */
const FAILURE_LIMIT = 3;

export class Codecs {
  #isTypeSupported;
  /** @type {Set<string>} */
  #failed = new Set();
  #failureCount = 0;

  /** @param {(type: string) => boolean} isTypeSupported */
  constructor(isTypeSupported) {
    this.#isTypeSupported = isTypeSupported;
  }

  /**
   * Those of `tracks` that cannot be decoded. What has failed as the source's may still play as the transcoder's.
   * @param {Track[]} tracks
   * @param {boolean} areTranscoded
   */
  undecodable(tracks, areTranscoded = false) {
    return tracks.filter((track) =>
      !track.codec || !this.#isTypeSupported(mediaType(track)) || (!areTranscoded && this.#failed.has(track.codec))
    );
  }

  /**
   * @param {Track[]} source
   * @returns {Transcoding}
   */
  transcoding(source) {
    const kinds = this.undecodable(source).map(({ kind }) => kind);
    return kinds.includes("video") ? "all" : kinds.length > 0 ? "audio" : "off";
  }

  /**
   * Playback of `source` has failed. Damage in a stream that has played is no reason to transcode it.
   * @param {Track[]} source
   * @param {Failure} failure
   */
  noteFailure(source, { message, hasPlayed, isCertain }) {
    this.#failureCount = hasPlayed ? 0 : this.#failureCount + 1;
    if (this.#failureCount < FAILURE_LIMIT && !isCertain) return;
    this.#failureCount = 0;
    const suspects = source.filter(({ codec }) => codec && !this.#failed.has(codec));
    const suspect = suspects.find(({ kind }) => message.toLowerCase().includes(kind)) ?? suspects[0];
    if (suspect?.codec) this.#failed.add(suspect.codec);
  }
}
