# Round trips between regions of a public cloud all over the world, in whole milliseconds: medians of
# 30 days. Source: Microsoft, "Azure network round-trip latency statistics", July 2023. Azure's names:
# East US, West US, Canada Central, Brazil South, UK South, Germany West Central, South Africa North,
# UAE North, Central India, Southeast Asia, Japan East, Australia East. Where the two directions
# differ, by a few ms, that from the row's region counts. The source has no figures inside a region:
# 1 ms is for two sites of one city.
regions:
  - virginia
  - california
  - toronto
  - sao-paulo
  - london
  - frankfurt
  - johannesburg
  - dubai
  - pune
  - singapore
  - tokyo
  - sydney
rtt_ms:  # row by row, from the first region to the row's own
  - [1]
  - [64, 1]
  - [18, 61, 1]
  - [116, 180, 129, 1]
  - [76, 136, 93, 177, 1]
  - [87, 147, 105, 189, 14, 1]
  - [243, 312, 256, 345, 173, 180, 1]
  - [190, 258, 202, 292, 116, 116, 257, 1]
  - [203, 218, 216, 305, 130, 129, 270, 33, 1]
  - [223, 169, 218, 340, 153, 155, 296, 80, 50, 1]
  - [156, 106, 154, 275, 217, 217, 358, 148, 118, 70, 1]
  - [204, 148, 197, 319, 238, 237, 378, 167, 140, 89, 102, 1]
