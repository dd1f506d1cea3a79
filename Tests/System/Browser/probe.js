// Runs in a page under test, as `probe`. It reads the frame numbers that a picture has as 16 bars, lowest bit first.
{
  const context = new OffscreenCanvas(16, 1).getContext("2d", { willReadFrequently: true });
  context.imageSmoothingEnabled = false;
  let analyser;
  // As on an older iPhone.
  if (location.hash === "#no-media-source") delete document.defaultView.MediaSource;

  const probe = document.defaultView.probe = {
    /** For each frame that was read: its number, and when it was shown, in milliseconds since 1970. */
    frames: [],
    /** When playback ran dry. */
    stalls: [],
    /** For each video fragment that was appended: its sequence number, and a hash of its bytes. */
    fragments: [],
    /** The ICE candidates that peers have sent. */
    candidates: [],
    /** While this is set, a byte of each message to a peer is changed. */
    alters: false,
    /** Frames are read only after this is set, and at most every so many milliseconds. */
    interval: undefined,
    /** When the first frame was shown, in milliseconds since the navigation. */
    firstFrameTime: undefined,
    /** True when at least `count` different numbers of `least` or more were shown. */
    hasShown: (count, least = 0) => new Set(probe.frames.map(([number]) => number).filter((n) => n >= least)).size >= count,
    /** True when no number was lower than the one before. */
    isRising: () => probe.frames.every(([number], index) => index === 0 || number >= probe.frames[index - 1][0]),
    /** The peak of the decoded audio just now, from 0 to 1. */
    loudness() {
      if (!analyser) {
        const audio = new AudioContext();
        analyser = audio.createAnalyser();
        audio.createMediaElementSource(document.querySelector("video")).connect(analyser).connect(audio.destination);
      }
      const samples = new Float32Array(analyser.fftSize);
      analyser.getFloatTimeDomainData(samples);
      return Math.max(...samples);
    },
  };

  /** Calls `before` ahead of each call of a method of the page's. */
  const observe = (type, name, before) => {
    const prototype = document.defaultView[type]?.prototype, method = prototype?.[name];
    if (!method) return;
    prototype[name] = function (argument) {
      before(argument);
      return method.call(this, argument);
    };
  };
  observe("RTCPeerConnection", "addIceCandidate", ({ candidate }) => probe.candidates.push(candidate));
  observe("RTCDataChannel", "send", (message) => message[message.length >> 1] ^= probe.alters ? 1 : 0);
  observe("SourceBuffer", "appendBuffer", (bytes) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length), MOOF = 0x6d6f6f66;
    for (let start = 0; start < bytes.length; start += view.getUint32(start)) {
      if (view.getUint32(start + 4) !== MOOF) continue;
      const data = start + view.getUint32(start), end = data + view.getUint32(data);
      // Only video has samples that begin with their length.
      if (view.getUint16(data + 8) > 1) continue;
      const hash = bytes.subarray(start, end).reduce((sum, byte) => Math.imul(sum ^ byte, 16777619), 0);
      probe.fragments.push([view.getUint32(start + 20), hash]);
    }
  });

  const read = (video, time) => {
    probe.firstFrameTime ??= time;
    const shown = performance.timeOrigin + time;
    if (probe.interval === undefined || shown - (probe.frames.at(-1)?.[1] ?? 0) < probe.interval) return;
    context.drawImage(video, 0, 4, video.videoWidth, 1, 0, 0, 16, 1);
    const { data } = context.getImageData(0, 0, 16, 1);
    let number = 0;
    for (let bit = 0; bit < 16; bit++) if (data[4 * bit + 1] > 127) number += 2 ** bit;
    probe.frames.push([number, shown]);
  };

  const finding = setInterval(() => {
    const video = document.querySelector("video");
    if (!video) return;
    clearInterval(finding);
    video.addEventListener("waiting", () => video.seeking || probe.stalls.push(Date.now()));
    video.requestVideoFrameCallback(function next(_, { expectedDisplayTime }) {
      video.requestVideoFrameCallback(next);
      read(video, expectedDisplayTime);
    });
  }, 10);
}
