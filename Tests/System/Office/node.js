// The child process that makes the gateway's decisions. Named pipes let a step wait for it without an event loop.

export class NodeProcess {
  #buffer = new Uint8Array(1 << 16);
  #encoder = new TextEncoder();
  #decoder = new TextDecoder();

  constructor(program) {
    const folder = Deno.makeTempDirSync();
    const pipes = [`${folder}/in`, `${folder}/out`];
    new Deno.Command("mkfifo", { args: pipes }).outputSync();
    new Deno.Command("sh", { args: ["-c", 'exec "$0" <"$1" >"$2"', program, ...pipes] }).spawn().unref();
    this.input = Deno.openSync(pipes[0], { write: true });
    this.output = Deno.openSync(pipes[1]);
    Deno.removeSync(folder, { recursive: true });
  }

  /** Passes `events` at the time `now`, in microseconds, and returns the node's answers. */
  step(now, events) {
    const line = this.#encoder.encode(JSON.stringify({ now, events }) + "\n");
    for (let written = 0; written < line.length;) written += this.input.writeSync(line.subarray(written));
    let text = "";
    while (!text.endsWith("\n")) {
      const count = this.output.readSync(this.#buffer);
      if (count === null) throw new Error("the gateway's process has ended");
      text += this.#decoder.decode(this.#buffer.subarray(0, count));
    }
    return JSON.parse(text);
  }
}
