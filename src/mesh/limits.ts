/** Sizes in bytes, times in milliseconds, counts per peer unless stated otherwise. */
export const limits = {
  frameBytesMax: 32 * 1024 * 1024,
  /** For peers that haven't said hello yet, and for clients, which send little more. */
  helloBytesMax: 1024 * 1024,
  gossipBytesMax: 256 * 1024,
  /** Peers to which each peer passes gossip on. */
  gossipFanout: 4,
  /** A host with more peers than this is crowded: they answer slowly, because they share its cores. */
  uncrowdedMax: 8,
  /** Handshakes at once, and those with peers of this host. If a busy process begins too many, none of them ends in time. */
  dialsMax: 48,
  nearDialsMax: 8,
  /** A link that nothing keeps is closed after this many looks without a message for that peer. */
  spareLooks: 4,
  /** After peers have come or gone, the neighbours are chosen again this much later. */
  neighboursMs: 500,
  /** How long a peer that can't be dialled may take to dial back, and how many others are asked to tell it so. */
  callBackMs: 3000,
  callersMax: 2,
  /** Multicast DNS: the time between two questions on a network, and how many peers of one mesh answer each. */
  questionMs: 10_000,
  answersMax: 2,
  /** This many of the longest addresses make an answer of 1,050 bytes. Each link of IPv6 carries 1,232 in one packet. */
  answerAddressesMax: 12,
  /** An answer waits for a random time of up to this for each known peer, so that the first ones make the others needless. */
  answerEachMs: 10,
  /** Unknown peers that multicast DNS has found, and that are dialled at once. Each introduces the rest of its mesh. */
  discoveredDialsMax: 4,
  /** Connecting to a peer of a crowded host takes about this long for each peer that shares its core. */
  crowdedDialMs: 2,
  /** Messages that are kept until a connection is open. */
  unsentMax: 256,
  /** Gossip about large decisions is delayed by this, and then carries only the newest: members were told directly. */
  decidedGossipMs: 500,
  /** Up to this many agents send their progress to all. More send it to the peers that watch, unless too many of them do. */
  progressToAllAgentsMax: 12,
  watchersMax: 8,
  /** When a peer first says that it watches, how often it repeats that, and how long the others believe it. */
  watchingFirstMs: 500,
  watchingAgainMs: 5000,
  watchingForgottenMs: 20_000,
  /** Documents of nodes to clients, and requests of clients. */
  clientFrameBytesMax: 32 * 1024 * 1024,
  requestBytesMax: 4 * 1024 * 1024,
  /** Bytes queued for a slow peer: room for one frame of the largest size, not for two. */
  sendQueueBytesMax: 36 * 1024 * 1024,
  /** What a peer may send per second on average, and in one burst. Members of this peer's group have no such limit. */
  messagesPerSecond: 2000,
  messageBurst: 8000,
  bytesPerSecond: 16 * 1024 * 1024,
  bytesBurst: 96 * 1024 * 1024,
  /** Frames with posts that don't count as messages, per second. Their burst is enough for a receiver that was suspended. */
  postFramesPerSecond: 4000,
  postFrameBurst: 100_000,
  /** Characters and posts that wait for one receiver; the oldest are dropped. No single post may be longer. */
  postCharsMax: 1024 * 1024,
  postsMax: 4096,
  /** Posts wait while more than this is unsent on their link, so that the agreement isn't stuck behind them. */
  postBacklogBytesMax: 64 * 1024,
  postRetryMs: 10,
  /** What a peer may gossip per second on average, and in one burst. */
  gossipPerSecond: 50,
  gossipBurst: 300,
  /** Gossip that arrives after this many later messages of its author wasn't late: somebody sent it again. */
  gossipLateMax: 64,
  /** Refused messages after which a peer is disconnected, how many are forgiven per second, how long it is kept out. */
  refusalsMax: 100,
  /** A refused message counts once more per this many bytes: the longest ones take seconds to read. */
  refusedBytesPerRefusal: 128 * 1024,
  refusalsForgivenPerSecond: 0.1,
  banMs: 60_000,
  /** Looks until a new peer must have said hello, and until a short frame must be complete. */
  helloLooks: 3,
  frameLooks: 4,
  /** What a look counts for a peer on this host, which may lack CPU time. */
  nearLookShare: 1 / 8,
  /** Bytes of all peers' unfinished frames together. */
  unfinishedBytesMax: 64 * 1024 * 1024,
  /** An unfinished frame may take one more look per this many of its bytes. */
  frameBytesPerLook: 128 * 1024,
  /** The progress of an unfinished frame is reported at this interval, until this many in a row have broken off. */
  slowFrameMs: 500,
  brokenFramesMax: 3,
  connectionsPerPeer: 8,
  streamsPerConnection: 64,
  clientStreamsPerConnection: 8,
  /** Documents that a client may send after its request, per second on average and in one burst. */
  clientDocumentsPerSecond: 2,
  clientDocumentBurst: 16,
  /** Peers that others named, and that were never met. */
  hearsayMax: 4096,
  /** Peers that are remembered, including those that have gone. */
  peersMax: 8192,
  /** Addresses whose last result is remembered: all that 2,048 peers can announce. */
  addressesKnownMax: 32_768,
  /** A connection on which a request can't be opened within this time is replaced by a new one. */
  requestOpenMs: 1500,
  /** If a peer answers nothing for this long, a new connection to it is tried. Also the least age of a link that is replaced. */
  unansweredMs: 1500,
  /** Before that, after this long, it is asked whether it is there: only a leader answers the core's pings. */
  askAgainMs: 500,
  /** If the timer of such a wait is this late, the wait begins again. */
  starvedMs: 200,
  /** How long the best address of a known peer may take to accept a connection, before all others are tried too. */
  headStartMs: 250,
  /** A link that isn't on the preferred network tries to return to it after this many looks. */
  betterPathLooks: 4,
  /** An address that lost large packets is tried again after this many looks. */
  echoAgainLooks: 48,
  /** The large message with which a path is tried: more than a jumbo frame. */
  echoBytes: 10 * 1024,
  /** Enough for TCP to send its first packet three times. */
  echoConnectMs: 3500,
  /** The message is sent again on a new connection after this time. Large packets are lost if that fails this many times. */
  echoAgainMs: 1000,
  echoStallsMax: 4,
  /** A whole trial of one address. */
  echoMs: 15_000,
  /** A node warns about the addresses of `join` that it hasn't reached this long after its start. */
  unjoinedWarningMs: 4000,
  /** Between our hello to a peer of another run, and the end of its connection. */
  turnAwayMs: 200,
  /** A line is called bad after this many dropouts within `dropoutsForgottenMs`. */
  dropoutsMax: 3,
  dropoutsForgottenMs: 5 * 60_000,
  /** Before the next try, if the last one failed at once. */
  renewAgainMs: 250,
  /** How long an address may take to accept a connection, before the next one gets its turn. */
  connectMs: 1500,
  /** A whole dial of one address. */
  dialMs: 5000,
  /** A peer may take long to answer while it starts, lacks CPU time, or is dialled by hundreds. Both sides of a handshake wait this long. */
  patientDialMs: 30_000,
  probeMs: 1000,
  /** An open port is checked again after this, then after twice as long each time; after `probeDialMs` it is dialled. */
  probeAgainMs: 2,
  probeDialMs: 16,
  /** The peer with the lower ID dials at once, the other one after this, so that they don't both connect. */
  dialCourtesyMs: 400,
  /** How often a peer that looks for a group checks for unfinished handshakes. */
  connectingLookMs: 50,
  joinRetryMs: 500,
  joinRetryMaxMs: 5000,
  /** The members of a group wait for this dial, and `paceline meet` does so at each barrier. */
  groupJoinRetryMaxMs: 1000,
  /** How often a peer checks whether the port that it wants has become free. */
  busyPortMs: 250,
  rendezvousRescanMs: 5000,
  /** Time between two looks at links and lost peers; other limits count these looks. It grows above 256 agents. */
  lookMs: 2500,
  /** After this many looks without a message, a peer says that it is alive. */
  quietLooks: 2,
  /** After silentLooks without traffic, try a new connection; after forgottenLooks, close the link. */
  silentLooks: 4,
  forgottenLooks: 24,
  /** Lost peers are dialled after one look, then less and less often, for an hour. */
  searchLooksApart: 12,
  searchLooksMax: 1440,
  /** Whoever listens at a lost agent's addresses is sought for a day. The waits stay below the 30 s in which a plan gathers its agents. */
  successorSearchMs: 24 * 60 * 60_000,
  successorWaitMaxMs: 15_000,
  /** The longest wait while another program or run has the port. */
  strangerWaitMaxMs: 10 * 60_000,
  /** About this many agents try a lost one in each round, and each tries at most this many lost ones in a look. */
  successorSeekers: 4,
  successorTriesPerLook: 2,
  streamOpenMs: 3000,
  linkOpenMs: 15_000,
  leaveMs: 2000,
  /** A process that is about to end waits this long until another member holds its report. */
  depositMs: 2000,
  /** Peers in one introduction, which then has at most 1 MiB. */
  introducedMax: 128,
  /** Peers that join within this time are introduced to the others together. */
  introductionMs: 200,
  addressesMax: 16,
  clientsMax: 64,
} as const

export const protocols = {
  peer: '/paceline/peer/1',
  client: '/paceline/client/1',
} as const
