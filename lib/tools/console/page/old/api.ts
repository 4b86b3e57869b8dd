import { post } from '../api.ts';
// biome-ignore lint/suspicious/noExplicitAny: removed with this folder
export const postOld = (path: string, json: object): Promise<any> => post(path, json, 120);
