// @ts-check
// The dashboard's requests. The page's own ?token= is the bearer token.

const READ_TIMEOUT_MILLISECONDS = 5000;
const CHANGE_TIMEOUT_MILLISECONDS = 30000;
/** What a proxy answers when the server behind it is away. */
const PROXY_FAILURES = [502, 503, 504];

/** A request has failed. `message` is a sentence, and `status` is 0 if the server cannot be reached. */
export class RequestError extends Error {
  /**
   * @param {number} status
   * @param {string} message
   */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** @param {unknown} error */
export const messageOf = (error) => error instanceof Error ? error.message : `${error}`;

/** @param {unknown} error */
export const statusOf = (error) => error instanceof RequestError ? error.status : undefined;

export const token = () => new URLSearchParams(location.search.replaceAll("+", "%2B")).get("token") ?? "";

/** @param {string} name */
export const channelPath = (name) => `api/channels/${encodeURIComponent(name)}`;

/**
 * The server's error as a sentence. Its place in the request's body is left out, as the user has not written that.
 * @param {string} error
 */
export function asSentence(error) {
  const text = error.replace(/^body:\d+:\d+: /, "");
  // The first word may be a setting, which is written in lower case.
  const isWord = /^(a|an|the|there|this|no|channels?|changes|cannot|unknown) /.test(text);
  return (isWord ? text[0].toUpperCase() + text.slice(1) : text) + (/[.?!]$/.test(text) ? "" : ".");
}

/**
 * The JSON that answers a request. Throws a RequestError.
 * @template Answer
 * @param {string} path Relative, so that a proxy may serve the page below a path.
 * @param {{ method?: string, body?: object, headers?: Record<string, string> }} options
 * @returns {Promise<Answer>}
 */
export async function request(path, { method = "GET", body, headers = {} } = {}) {
  const all = { ...headers };
  if (token()) all.authorization = `Bearer ${String.fromCharCode(...new TextEncoder().encode(token()))}`;
  if (body) all["content-type"] = "application/json";
  const signal = AbortSignal.timeout(method === "GET" ? READ_TIMEOUT_MILLISECONDS : CHANGE_TIMEOUT_MILLISECONDS);
  let response, answer;
  try {
    response = await fetch(path, { method, headers: all, body: JSON.stringify(body), cache: "no-store", signal });
    if (response.status !== 204) answer = await response.json();
  } catch {
    if (!response || response.ok || PROXY_FAILURES.includes(response.status)) {
      throw new RequestError(0, "The server cannot be reached.");
    }
  }
  if (response.ok) return answer;
  throw new RequestError(response.status, asSentence(answer?.error ?? `the server answers with status ${response.status}`));
}
