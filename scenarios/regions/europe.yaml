# Round trips between regions of a public cloud in Europe, in whole milliseconds: medians of 30 days.
# Source: Microsoft, "Azure network round-trip latency statistics", July 2023. Azure's names: West
# Europe, Germany North, North Europe, Germany West Central, Sweden Central, UK South, France South,
# Norway East, France Central, Switzerland North. Where the two directions differ, by up to 5 ms,
# that from the row's region counts. The source has no figures inside a region: 1 ms is for two
# sites of one city.
regions: [amsterdam, berlin, dublin, frankfurt, gavle, london, marseille, oslo, paris, zurich]
rtt_ms:  # row by row, from the first region to the row's own
  - [1]
  - [13, 1]
  - [18, 28, 1]
  - [8, 9, 22, 1]
  - [22, 18, 45, 27, 1]
  - [9, 21, 11, 14, 37, 1]
  - [23, 25, 26, 17, 43, 18, 1]
  - [21, 20, 35, 26, 9, 27, 41, 1]
  - [11, 17, 17, 10, 35, 8, 13, 28, 1]
  - [13, 15, 29, 7, 33, 20, 12, 31, 15, 1]
