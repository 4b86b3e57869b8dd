import type { DynamoDBRecord } from 'aws-lambda';

/** The filter of the relay's event source mapping. */
export const needsRelay = ({ dynamodb }: DynamoDBRecord): boolean =>
  dynamodb?.NewImage?.['needsRelay']?.BOOL === true;
