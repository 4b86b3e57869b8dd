/**
 * C0 and C1 codes, Unicode's line and paragraph separators, and the marks that change the direction of text. With
 * classes such as `\p{Cc}`, each cold start would have to search Unicode's tables.
 */
const controlCharacters =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for.
  /[\0-\x1f\x7f-\x9f\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/**
 * Makes a line safe for a terminal, by replacing each control character with text such as `\u001b`.
 *
 * A line of JSON keeps its value, because JSON has the same escapes.
 */
export function escapeControlCharacters(line: string): string {
  return line.replace(
    controlCharacters,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
