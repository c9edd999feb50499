title: Run the load without a fault
objectives: { rpo: 0s }
method:
  - hold: 5s
