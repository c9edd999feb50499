// Published median round-trip times between cloud regions, in ms. Each row lists the times from its region to the
// regions of the preceding rows, in order.
type RoundTrips = Readonly<Record<string, readonly number[]>>

/**
 * https://www.cloudping.co/api/latencies?percentile=p_50&timeframe=1Y, rounded, as archived on 2025-07-17 in
 * https://github.com/commonwarexyz/monorepo/blob/a9f5875d4386/examples/estimator/src/p50.json
 */
const aws: RoundTrips = {
  'us-east-1': [],
  'us-east-2': [16],
  'us-west-1': [64, 52],
  'us-west-2': [64, 51, 22],
  'ca-central-1': [16, 27, 80, 61],
  'sa-east-1': [115, 125, 175, 175, 126],
  'eu-west-1': [70, 80, 130, 119, 69, 178],
  'eu-west-2': [78, 88, 148, 129, 79, 187, 14],
  'eu-west-3': [84, 95, 144, 136, 86, 196, 20, 12],
  'eu-central-1': [93, 103, 153, 142, 93, 204, 27, 18, 12],
  'eu-north-1': [112, 123, 172, 155, 105, 223, 40, 31, 32, 23],
  'ap-south-1': [190, 200, 232, 222, 191, 301, 125, 117, 109, 129, 148],
  'ap-northeast-1': [150, 136, 109, 99, 147, 258, 202, 213, 219, 228, 247, 134],
  'ap-northeast-2': [180, 165, 134, 124, 176, 289, 233, 244, 250, 232, 250, 135, 36],
  'ap-southeast-1': [219, 204, 171, 161, 215, 328, 179, 170, 167, 161, 181, 64, 71, 74],
  'ap-southeast-2': [200, 188, 139, 141, 198, 312, 256, 266, 280, 252, 272, 155, 106, 146, 95],
}

/** https://learn.microsoft.com/azure/networking/azure-network-latency, for the 30 days up to 2026-07-02. */
const azure: RoundTrips = {
  eastus: [],
  eastus2: [10],
  centralus: [29, 32],
  westus: [74, 72, 49],
  westus2: [79, 74, 45, 30],
  brazilsouth: [120, 120, 152, 172, 179],
  northeurope: [74, 77, 104, 135, 137, 175],
  westeurope: [87, 92, 117, 152, 147, 191, 21],
  uksouth: [79, 82, 108, 140, 143, 181, 13, 12],
  germanywestcentral: [95, 92, 122, 149, 156, 197, 26, 11, 17],
  centralindia: [202, 204, 230, 223, 216, 306, 149, 138, 140, 143],
  southeastasia: [237, 234, 199, 172, 166, 338, 176, 171, 169, 169, 60],
  japaneast: [171, 166, 136, 108, 100, 264, 228, 232, 228, 235, 124, 72],
  australiaeast: [203, 201, 182, 147, 167, 298, 267, 265, 265, 268, 154, 96, 105],
  australiasoutheast: [209, 208, 189, 151, 172, 309, 264, 265, 261, 266, 141, 89, 115, 16],
}

export const cloudRegions = { aws: Object.keys(aws), azure: Object.keys(azure) }

/** Half of the round trip; undefined unless the names are two different regions of one provider. */
export function cloudDelayMs(one: string, other: string): number | undefined {
  const table = Object.hasOwn(aws, one) ? aws : azure
  const names = Object.keys(table)
  const roundTripMs = table[one]?.[names.indexOf(other)] ?? table[other]?.[names.indexOf(one)]
  return roundTripMs === undefined ? undefined : roundTripMs / 2
}
