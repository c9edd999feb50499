/**
 * Every threshold that can change a verdict, with its reason. A name ends in its unit; a ratio is between 0 and 1, and a
 * name without a unit is a count. Read a value where it is used, so that an experiment can vary it in one process.
 */
export const policy = {
  // Outages and recovery

  /** Service is judged in windows of this length: long enough to span a pause between retries, and short beside an RTO. */
  windowMs: 3000,
  /** At a low rate, a window is extended until it has this many operations, so that one lucky success is no recovery. */
  minWindowOperations: 5,
  /** The hypothesis limits the 99th percentile of latency, so this fraction of the operations may be slower. */
  slowRatio: 0.01,
  /** An outage needs this many failed operations, because a healthy system also loses a single one now and then. */
  minFailures: 2,
  /** A shorter outage may fall between two operations, and cannot be distinguished from an unrelated error. */
  minOutageMs: 1000,
  /** A shorter wait for a response also occurs in normal operation, so it does not show that a store was down. */
  minInterruptionMs: 500,
  /** On a slow system, a wait is an interruption only if it is also this many times the median latency. */
  interruptionLatencyFactor: 2,
  /** Errors can pause for two windows while clients back off. Only a longer pause separates two outages. */
  maxOutagePauseMs: 6000,
  /** Containers start and replicas catch up for this long after a recovery or a heal. Later errors are a new incident. */
  stableRecoveryMs: 30_000,
  /** This many stale reads in a row are an outage if they include a key found before the fault, which lag cannot hide. */
  minBlindReads: 10,

  // Errors that are no outage

  /** Errors at the start of the load are not counted as noise, because clients connect and caches fill. */
  warmUpMs: 5000,
  /** A request that has never succeeded stops the drill once it has failed this often, and for longer than the warm-up. */
  minRejections: 3,
  /**
   * The warm-up for requests that time out. It is longer, because an app may compile its code or fill its pool on the
   * first requests.
   */
  maxWarmUpTimeoutsMs: 15_000,
  /** A run of errors that is less probable than this is no coincidence: 2 failures at 99.9 %, 3 at 99 % and 5 at 95 %. */
  coincidenceProbability: 2e-6,
  /** Sporadic errors cluster by chance, so their local ratio may be this many times the allowed ratio. */
  sporadicErrorFactor: 10,
  /**
   * With a lenient hypothesis, `sporadicErrorFactor` would hide an outage, so the local ratio may exceed the allowed
   * one by no more than this.
   */
  maxSporadicExcessRatio: 0.1,
  /** Fewer bursts of errors, a window apart, are isolated events rather than a noisy service. */
  minNoiseBursts: 3,

  // The sample after the last change
  //
  // Its size is measured in the errors that the limit expects in it. At a limit of 1 %, the stages are no error in 250
  // operations, one in 350, and so on up to four in 650, and the full sample allows 7 in 790. Half the allowed rate then
  // passes 96 % of the time, and twice that rate 2 %.

  /** The size of the first stage, which passes only without an error. */
  firstStageExpectedErrors: 2.5,
  /**
   * The most errors that a stage allows. With more, the rate is too close to the limit to stop before the full sample.
   */
  maxStageErrors: 4,
  /** The size of the full sample. It is just below 8, so that the eighth error fails. */
  fullSampleExpectedErrors: 7.9,
  /** The largest sample. A strict limit would otherwise need one of many minutes. */
  maxSampleOperations: 1000,
  /** The longest sample. A low rate would otherwise need one of many minutes. */
  maxSampleSeconds: 30,
  /** The load continues for at least this long after the last change, to reveal a late relapse. */
  minObservationMs: 7000,

  // How long a drill observes its clients

  /** The load runs for this long before the first fault, so that pools are open and there are writes to lose. */
  minBaselineMs: 2000,
  /**
   * The baseline for workers and most dependencies. They are judged by their typical traffic, and the first second of
   * the load has no reads.
   */
  trafficBaselineMs: 6000,
  /** Without an RPO, the marker keys get this long to reach the other regions. */
  assumedLagMs: 5000,
  /** The longest baseline. A generous RPO would otherwise delay the first fault by minutes. */
  maxBaselineMs: 15_000,
  /** A steady state outlasts one window by this much, so that the step which follows leaves a complete window before it. */
  steadyMarginMs: 1000,
  /** An outage is followed this far beyond its limit, so that a near miss still gets its exact time. */
  nearMissMs: 10_000,
  /** A failover that comes within this time is measured whatever the limit, because its phases explain the miss. */
  minFailoverWaitMs: 60_000,
  /** While clients are served, the drill waits this long beyond the recovery limits for an undecided rule. */
  maxPendingMs: 60_000,

  // Services, jobs and their logs

  /** The accepted probability that a healthy period lacks a normal symptom, which then fails a service. */
  symptomSignificance: 0.001,
  /** A job that is still undone this long after a worker was killed was waiting for that worker, and not for another. */
  heldUpJobMs: 1000,
  /** Two replicas can end this far apart, so that one has a write and the other lacks its job. */
  replicaSkewMs: 250,
  /** Logs are timed by a wall clock, so a line this shortly before a fault may be due to it. */
  logClockErrorMs: 100,
  /** With jitter of 50 %, one gap of a loop can be this many times another. */
  jitterFactor: 3,
  /** Exponential backoff makes each gap this many times the one before. */
  backoffFactor: 2,
  /** Something that occurred at most three times is awaited for this long, which covers a loop of 10 s with 10 % of jitter. */
  loneSilenceMs: 11_000,
  /** A single long gap is awaited again for at most this long, which covers a loop of 10 s with jitter. */
  slowLoopMs: 15_000,
  /** Clients limit their backoff to about a minute, so a longer silence ends any series. */
  maxSilenceMs: 60_000,
  /** A gap below this fraction of the longest one lies within one round of a loop. */
  minRoundRatio: 0.1,
  /** Up to this many rounds, watching another one takes less time than it saves in a fresh world. */
  minRounds: 6,
  /**
   * Beyond this many rounds, further ones do not shorten the healthy period that is needed, which is twice the longest
   * gap.
   */
  maxRounds: 50,
  /** A fresh world is observed for this much longer than needed, because the later cases of the run share it. */
  healthyMarginMs: 20_000,
  /** A fresh world is observed for at most this long, which suffices for a loop of 10 s with jitter. */
  maxHealthyMs: 300_000,
  /** This many uses just before the fault show the rhythm under load. Earlier ones include idle periods. */
  latestUses: 4,
  /** A consumer that is stuck may still send heartbeats, so this fraction of its former traffic counts as none. */
  residualRatio: 0.05,
  /** Fewer messages for each operation of the workload are background traffic, such as heartbeats. */
  minMessagesPerOperation: 0.1,
  /** Polls vary, so only a load that multiplies the traffic to a dependency by this factor shows that it uses it. */
  loadedFactor: 2,
  /** Polls fall unevenly into the intervals, so this many times the idle rate is still idle. */
  idleMarginFactor: 1.25,
  /** A route with less than this fraction of the traffic that it has at another time is idle. */
  idleRatio: 0.25,
  /** Another route has taken over if it carries this fraction of the former traffic. */
  takeoverRatio: 0.5,

  // Connections and subscriptions

  /**
   * The grace period beyond the limit, in which a sound app may connect to the old address for its TTL, or close a
   * connection in the background, as pgx does.
   */
  connectionGraceMs: 6000,
  /** An error that arrives this soon is a refusal, because few clients have a shorter timeout. */
  promptErrorMs: 1000,
  /** A sound pool discards a connection after one refused write. The margin covers requests that fail earlier. */
  maxRefusalsPerConnection: 1.1,
  /** A backlog delays even the requests at this quantile of latency, unlike a few broken connections. */
  backlogLatencyQuantile: 0.1,
  /** An app that is draining a backlog gets at least this fraction of its former replies from the store. */
  backlogTrafficRatio: 0.5,

  // The cells of a map

  /** The samples for each cell. Ten miss a request that fails every third time in under 2 % of the cases. */
  cellSamples: 10,
  /** After `cellSamplingMs`, this many samples suffice, because a low rate would otherwise make each case long. */
  minCellSamples: 5,
  /** A fault is sampled for at least half of this time, in which a queue can build up or a circuit breaker open. */
  cellSamplingMs: 4000,
  /** This many failures, or successes, in a row are certain. Fewer may not happen in every run. */
  certainFailures: 3,
  /** This many timeouts exhaust a pool of ten workers or connections, which is a common default. */
  poolFillingTimeouts: 12,
  /** Under the fault, a cell's latency is this quantile, because a queue builds up, and only some requests may be slow. */
  cellLatencyQuantile: 0.75,
  /** The added latency of a slow request. It lies between the common timeouts of 500 ms and 1 s. */
  slowCellMs: 750,
  /** Another run may be slow if this run added this much latency, which includes a timeout of 500 ms. */
  possiblySlowCellMs: 450,
  /** Every run is slow if this run added this much latency, which includes a timeout of 1 s. */
  certainlySlowCellMs: 950,
  /** A request that takes this fraction of the client's timeout may exceed it in another run. */
  nearTimeoutRatio: 0.75,
  /** A job that takes this fraction of its limit may exceed it in another run. */
  jobMarginRatio: 0.5,

  // Lost and stale data

  /** An app may apply its writes asynchronously, so a read misses a key only if the write is older than this. */
  visibleWithinMs: 3000,
  /** Writes from different areas can reach a replica this far out of the order in which they were sent. */
  maxReorderingMs: 1000,
  /** A backup of several shards is not taken at one instant, so it may lack writes this much older than its newest. */
  backupSkewMs: 2000,
  /** Fewer writes cannot show that an app normally returns the same ID for several of them. */
  minSharedIdWrites: 4,
  /** A table must hold at least this many of the first writes to be verified. The drill's own marker keys count. */
  minControlWrites: 5,
  /** A table that lacks some rows is awaited for this long without progress, in which a worker retries a failed job. */
  maxRedeliveryMs: 30_000,
  /** A table that lacks the newest rows is awaited for this long without progress, which covers a job of every minute. */
  maxBatchPauseMs: 65_000,
  /** If a table is still being filled after this time, its rule is unknown. */
  maxCatchUpMs: 180_000,

  // State that stays behind

  /** A page that keeps less than this fraction of its stable text has lost its content, if it has also shrunk. */
  keptTextRatio: 0.6,
  /**
   * The same fraction for a page with a new error message, where a smaller loss suffices. A banner or a new entry in a
   * log of events displaces nothing.
   */
  keptTextWithErrorRatio: 0.8,
  /** Random or recent entries replace each other, but keep a page above this fraction of its length. */
  shrunkPageRatio: 0.8,
  /** An archive or a thumbnail that is generated again may differ this much in size. A placeholder differs more. */
  maxFileSizeChangeRatio: 0.2,
  /**
   * A result without a loss states its resolution if that is coarser than this, because a replica usually lags by less.
   */
  coarseRpoMs: 1000,
  /** A crawl that is cut short before this many pages has hardly left the app's navigation, where no file is needed. */
  minCollectedPages: 40,
  /**
   * A folder counts as a cache only if both sides have this many files with the same names. Fewer may be a database or
   * a configuration.
   */
  minRebuiltFiles: 10,

  // Roles

  /** A sample's probes run up to this long before or after its timestamp, so its order with a closer event is unknown. */
  roleSampleErrorMs: 1000,
  /** Servers behind a load balancer take turns, so only one that answers alone for this long has taken over. */
  minTenureMs: 1000,
  /** The requests that are in flight during a switchover can alternate between the two servers this many times. */
  maxSwitchoverTurns: 9,
  /** A fault and its heal can each discard writes without an observed promotion. More rollbacks are a split brain. */
  maxUnexplainedRollbacks: 2,

  // Traffic steering

  /** Resolvers count a TTL in whole seconds. */
  ttlGranularityMs: 1000,
  /** The shortest period for measuring traffic. A shorter one would mostly measure the phase of a stack's batches. */
  minTrafficPeriodMs: 5000,

  // The load and the observers

  /** Timers jitter by less than this. An operation that the client starts later than this after its schedule is late. */
  lateFromMs: 100,
  /** If more of an area's planned operations are missing from the record, they could hide the errors that a limit allows. */
  maxMissingRatio: 0.01,
  /** Late and shed operations only widen the intervals, but a load that was mostly not sent on time proves little. */
  maxUnsentRatio: 0.5,
  /** If stalls of the machine or the WAN cover more of an outage, they may have caused all of it. */
  maxStalledRatio: 0.1,
  /** If the monitoring of a fault is interrupted for longer, the fault may have ended and returned unnoticed. */
  maxUnmonitoredMs: 10_000,
  /** A step's recorded duration is inexact, so a wait that lasted this fraction of its limit has timed out. */
  timedOutRatio: 0.95,

  // An overloaded machine

  /** A system that only waited for a CPU would have made progress once this fraction of a delay is explained. */
  excusedDelayRatio: 0.5,
  /**
   * How far back a CPU wait can explain a failed or slow operation, as through a health check that timed out, or a
   * backlog.
   */
  starvationLookbacksMs: [1000, 5000, 20_000],
  /** Below this fraction of the CPUs, other programs did not overload the machine. firedrill itself uses less. */
  minOutsideCpuRatio: 0.25,
  /** A thread that waits for this fraction of the time is overloaded. Its backlog can delay a request by any amount. */
  overloadedRatio: 0.5,
}
