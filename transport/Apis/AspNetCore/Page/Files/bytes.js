// Keys and values are held as strings with one character for each byte, as atob gives them. So they compare and cut as they do in the store.

import { el } from './dom.js';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const SEQUENCE = /[ -~]+|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^]/g;

// These are no UTF-8, have no shape, or reorder the text around them.
const UNREADABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\ufffd]/u;

const hex = byte => byte.charCodeAt(0).toString(16).padStart(2, '0');
const unhex = (_, digits) => String.fromCharCode(parseInt(digits, 16));

export const toArray = bytes => Uint8Array.from(bytes, byte => byte.charCodeAt(0));

export const ofText = text => Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join('');

export const toUrl = bytes => bytes.replace(/[^\w./-]/g, byte => `%${hex(byte)}`);

export const ofUrl = text => text.replace(/%([\da-f]{2})/gi, unhex);

/** In a field, \xNN is that byte. */
export const ofField = text => ofText(text).replace(/\\x([\da-f]{2})/gi, unhex);

export const toField = bytes => runsOf(bytes.replace(/\\(?=x[\da-f]{2})/gi, '\\x5c')).map(run => run.text).join('');

/** The first key behind all that begin with the prefix; empty: there is none. */
export const endOf = prefix => prefix.replace(/\xff+$/, '').replace(/[^]$/, last => String.fromCharCode(last.charCodeAt(0) + 1));

function runsOf(bytes, keepsLines) {
  const runs = [];
  for (const [sequence] of bytes.matchAll(SEQUENCE)) {
    const decoded = decoder.decode(toArray(sequence));
    const isEscaped = UNREADABLE.test(decoded) && !(keepsLines && '\n\t'.includes(decoded));
    const text = isEscaped ? sequence.replace(/[^]/g, byte => `\\x${hex(byte)}`) : decoded;
    if (runs.at(-1)?.isEscaped === isEscaped) runs.at(-1).text += text;
    else runs.push({ text, isEscaped });
  }
  return runs;
}

/** A value that is mostly no text reads better in columns. */
export const isBinary = bytes => runsOf(bytes.slice(0, 256).replaceAll('\r', ''), true).filter(run => run.isEscaped).length > 8;

export const hexDump = bytes => bytes.replace(/[^]{1,16}/g, (line, at) =>
  `${at.toString(16).padStart(4, '0')}  ${[...line].map(hex).join(' ').padEnd(47)}  ${line.replace(/[^ -~]/g, '.')}\n`);

/** Shows bytes as text. Escapes have a colour of their own, unless they are so many that the browser would stall. */
export function asText(bytes, { max = 120, length = bytes.length, keepsLines = false } = {}) {
  const isCut = length > Math.min(max, bytes.length);
  const runs = runsOf(isCut ? bytes.slice(0, max).replace(/[\xc2-\xf4][\x80-\xbf]{0,2}$/, '') : bytes, keepsLines);
  const parts = runs.length > 500 ? runs.map(run => run.text).join('') : runs.map(run => run.isEscaped ? el('span.escape', run.text) : run.text);
  return el('bdi.bytes', { dir: 'ltr' }, parts, isCut && '…');
}
