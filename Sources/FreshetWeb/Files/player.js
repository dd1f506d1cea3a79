// Plays a live MP4 stream, reconnects, and says why there is no picture or sound.
import { setText } from "./page.js";

// Names and RFC 6381 codec strings, by MP4 sample entry, and for mp4v and mp4a by object type.
const CODECS = {
  avc1: ["H.264", "avc1.42E01E"], avc3: ["H.264", "avc1.42E01E"],
  hvc1: ["HEVC", "hvc1.1.6.L93.B0"], hev1: ["HEVC", "hev1.1.6.L93.B0"],
  av01: ["AV1", "av01.0.04M.08"], vp09: ["VP9", "vp09.00.10.08"],
  "ac-3": ["AC-3", "ac-3"], "ec-3": ["E-AC-3", "ec-3"], Opus: ["Opus", "opus"], fLaC: ["FLAC", "flac"],
  "mp4v.20": ["MPEG-4", "mp4v.20.8"], "mp4v.6a": ["MPEG-1", "mp4v.6a"], mp4v: ["MPEG-2", "mp4v.61"],
  "mp4a.69": ["MPEG", "mp4a.69"], "mp4a.6b": ["MPEG", "mp4a.6B"], "mp4a.a9": ["DTS", "dtsc"],
  mp4a: ["AAC", "mp4a.40.2"],
};
const HEADER_LIMIT = 1 << 20;
const STALL_MILLISECONDS = 8000;

const letters = (bytes) => String.fromCharCode(...bytes);

/** The contents of each complete box called `name` in `bytes`, and then of the boxes `path` within those. */
function boxes(bytes, name, ...path) {
  const found = [];
  for (let at = 0, size; at + 8 <= bytes.length; at += size) {
    size = new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(0);
    if (size < 8 || at + size > bytes.length) break;
    if (letters(bytes.subarray(at + 4, at + 8)) === name) found.push(bytes.subarray(at + 8, at + size));
  }
  return path.length ? found.flatMap((box) => boxes(box, ...path)) : found;
}

/** The object type in an esds box (ISO/IEC 14496-1 §7.2.6), in hexadecimal. */
function objectType(esds) {
  let at = 4;
  const skipHeader = () => { do at += 1; while (esds[at] & 0x80); at += 1; };
  skipHeader();
  at += 3;
  skipHeader();
  return esds[at]?.toString(16);
}

/** The video and audio tracks of a moov box. */
function tracks(moov) {
  return boxes(moov, "trak", "mdia").flatMap((media) => {
    const kind = { vide: "video", soun: "audio" }[letters(boxes(media, "hdlr")[0].subarray(8, 12))];
    if (!kind) return [];
    const entry = boxes(media, "minf", "stbl", "stsd")[0].subarray(8);
    const format = letters(entry.subarray(4, 8));
    const [esds] = boxes(entry.subarray(kind === "video" ? 86 : 36), "esds");
    const [name, codec] = CODECS[`${format}.${esds && objectType(esds)}`] ?? CODECS[format] ?? [format, format];
    return [{ kind, name, codec }];
  });
}

/** Reads the stream's header. A video element does not tell which tracks it leaves out. */
async function readTracks(url, signal) {
  const response = await fetch(url, { cache: "no-store", signal });
  if (!response.ok) throw new Error(`Cannot play: ${(await response.text()).trim()}.`);
  const reader = response.body.getReader();
  let bytes = new Uint8Array();
  try {
    while (bytes.length < HEADER_LIMIT) {
      const { value } = await reader.read();
      if (!value) break;
      bytes = new Uint8Array(await new Blob([bytes, value]).arrayBuffer());
      const [moov] = boxes(bytes, "moov");
      if (moov) return tracks(moov);
    }
  } finally {
    reader.cancel().catch(() => {});
  }
  throw new Error("The stream was interrupted; reconnecting.");
}

export class Player {
  #video; #status; #url; #attempt; #retry; #progressAt;
  #tracks = [];
  #notice = "";
  #absence = "";

  constructor(video, status) {
    this.#video = video;
    this.#status = status;
    video.addEventListener("timeupdate", () => { this.#progressAt = performance.now(); });
    video.addEventListener("playing", () => this.#say(""));
    video.addEventListener("ended", () => this.#again("The stream was interrupted; reconnecting."));
    video.addEventListener("error", () => {
      const isCodec = this.#tracks.length && video.error?.code !== MediaError.MEDIA_ERR_NETWORK;
      const names = this.#tracks.map(({ name, kind }) => `${name} ${kind}`).join(", ");
      if (isCodec) this.#again(`This browser cannot decode the stream (${names}); trying again.`, 5000);
      else this.#again("The stream was interrupted; reconnecting.");
    });
  }

  /** Plays `url`; without one, stops. */
  open(url) {
    if (url === this.#url) return;
    this.#url = url;
    this.#tracks = [];
    this.#say(url ? "Connecting…" : "");
    this.#connect();
  }

  /** Call this each second, with a sentence while the source is away and with "" while it sends. */
  setAbsence(sentence) {
    if (sentence) this.#progressAt = performance.now();
    this.#absence = sentence;
    const isStalled = this.#url && !this.#video.paused && performance.now() - this.#progressAt > STALL_MILLISECONDS;
    if (isStalled) this.#again("Playback has stalled; reconnecting.");
    this.#say(this.#notice);
  }

  async #connect() {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#attempt?.abort();
    this.#video.removeAttribute("src");
    this.#video.load();
    if (!this.#url) return;
    const { signal } = (this.#attempt = new AbortController());
    try {
      const found = await readTracks(this.#url, signal);
      if (signal.aborted) return;
      this.#tracks = found;
      this.#progressAt = performance.now();
      // A URL of its own each time, or the browser plays what it has cached.
      this.#video.src = `${this.#url}?${Date.now()}`;
      this.#video.play().catch((error) => { if (error.name === "NotAllowedError") this.#say("Press play to start."); });
    } catch (error) {
      if (!signal.aborted) this.#again(error instanceof TypeError ? "The server is not responding." : error.message);
    }
  }

  #again(notice, milliseconds = 1000) {
    if (!this.#url) return;
    this.#say(notice);
    this.#retry ??= setTimeout(() => this.#connect(), milliseconds);
  }

  #say(notice) {
    this.#notice = notice;
    setText(this.#status, this.#absence || this.#undecodable() || notice);
  }

  #undecodable() {
    const video = this.#video;
    const hasNoPicture = video.currentTime > 0 && video.videoWidth === 0;
    const missing = this.#tracks.filter(({ kind, codec }) =>
      kind === "video" && video.videoWidth > 0 ? false
        : (kind === "video" && hasNoPicture) || !video.canPlayType(`${kind}/mp4; codecs="${codec}"`));
    const names = [...new Set(missing.map(({ name, kind }) => `${name} ${kind}`))].join(" or ");
    return names && `This browser cannot decode the ${names}. Open the stream in a player, or send it with --transcode all.`;
  }
}
