# Two regions and a voting witness
# The witness stores no data. Either region can fail without losing an acknowledged write.
regions: [a, b]
witness: w
areas: { na: a, eu: b }
