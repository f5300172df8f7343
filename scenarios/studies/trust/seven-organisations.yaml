# The form of Stellar's core since 2020: five of seven organisations decide, two of three hospitals
# speak for each. A network of your own takes its place: see the study real-trust-graphs.
scenario: seven-organisations
description: Any five of seven organisations decide, and two of three hospitals speak for each.
rounds: 1
hospitals: 21
tags:
  organisation:
    a: [hospital-1, hospital-2, hospital-3]
    b: [hospital-4, hospital-5, hospital-6]
    c: [hospital-7, hospital-8, hospital-9]
    d: [hospital-10, hospital-11, hospital-12]
    e: [hospital-13, hospital-14, hospital-15]
    f: [hospital-16, hospital-17, hospital-18]
    g: [hospital-19, hospital-20, hospital-21]
protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default:
      threshold: 5
      inner_sets:
        - {threshold: 2, validators: [organisation=a]}
        - {threshold: 2, validators: [organisation=b]}
        - {threshold: 2, validators: [organisation=c]}
        - {threshold: 2, validators: [organisation=d]}
        - {threshold: 2, validators: [organisation=e]}
        - {threshold: 2, validators: [organisation=f]}
        - {threshold: 2, validators: [organisation=g]}
