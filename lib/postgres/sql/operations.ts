/** The SQL of the command line, the doctor and the console. */
export const operationsSql = ``;
