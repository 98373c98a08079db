namespace DEngine.Simulation.Plans;

/// <summary>
/// The purpose of a random stream. Each concern has its own stream, so that taking an additional value for one concern does not affect any other. "Keyed
/// by" lists the values that select a separate stream within a concern. A "moment" is a critical event at a node, such as a commit, at which a fault
/// may be injected.
/// </summary>
internal enum Concern
{
    /// <summary>The swarm configuration, which selects the basic parameters of the run.</summary>
    Plan = 1,

    /// <summary>The delay of a frame. Keyed by link and ordinal.</summary>
    FrameDelay,

    /// <summary>What happens to a frame. Keyed by link and ordinal.</summary>
    FrameFate,

    /// <summary>The next fault. Keyed by ordinal.</summary>
    Fault,

    /// <summary>The fault that hits a new leader. Keyed by node and term.</summary>
    NewLeader,

    /// <summary>The duration of a disk job. Keyed by node and ordinal.</summary>
    DiskLatency,

    /// <summary>What a crash leaves on the disk. Keyed by node and incarnation.</summary>
    DiskAtCrash,

    /// <summary>Clock rates. Keyed by node.</summary>
    ClockRate,

    /// <summary>Clock offsets. Keyed by node and incarnation.</summary>
    ClockOffset,

    /// <summary>The time of a node's first startup. Keyed by node.</summary>
    FirstStart,

    /// <summary>The node's own random stream. Keyed by node and incarnation.</summary>
    Node,

    /// <summary>A client's characteristics. Keyed by client.</summary>
    Client,

    /// <summary>A client's next operation. Keyed by client and ordinal.</summary>
    Operation,

    /// <summary>The nodes that a client contacts during an operation. Keyed by client and ordinal.</summary>
    Routing,

    /// <summary>The mix of client operations.</summary>
    Workload,

    /// <summary>The kinds of moments at which faults are injected.</summary>
    Moments,

    /// <summary>Whether a fault is injected at a moment. Keyed by moment, node and ordinal.</summary>
    Moment,

    /// <summary>Which fault is injected at a moment. Keyed by node and ordinal.</summary>
    Strike,

    /// <summary>Whether a client reuses a sequence number, and for which request. Keyed by client and ordinal.</summary>
    Careless,

    /// <summary>When nodes write snapshots, and how snapshots are transferred.</summary>
    Snapshots,

    /// <summary>The duration of a step of snapshot work. Keyed by node and ordinal.</summary>
    SnapshotLatency,

    /// <summary>How often states are compared, and in which runs a state diverges.</summary>
    WrongEffect,

    /// <summary>Whether data is acknowledged before it is synced, and how much.</summary>
    Persistence,

    /// <summary>Which nodes are members, and whether that changes.</summary>
    Membership,

    /// <summary>Disk identities. Keyed by node and by the number of times that its disk was wiped.</summary>
    Identity,

    /// <summary>The rate at which data on disk is scrubbed.</summary>
    Scrub,

    /// <summary>How aggressively the membership changes, and in which additional runs it does.</summary>
    Reconfiguration,

    /// <summary>How corruption coincides with operations that are using the corrupted data.</summary>
    Rot,

    /// <summary>Which bit flips, when it flips, and which other faults occur then.</summary>
    BitFlip,

    /// <summary>In which runs snapshots overtake disk writes that are in progress.</summary>
    Overtaking,

    /// <summary>In which runs a re-elected leader receives messages from its previous leadership term.</summary>
    Echoing,

    /// <summary>The incarnations of data directories. Keyed by node, and by the number of wipes and startups.</summary>
    Incarnation,

    /// <summary>The history of a cluster that was formed before the run.</summary>
    History,

    /// <summary>When callers' threads read, and at which step of a pass. Keyed by ordinal.</summary>
    Readers,

    /// <summary>In which runs nodes are shut down gracefully.</summary>
    Stopping,

    /// <summary>In which runs logs and snapshots compete for disk space.</summary>
    Room,

    /// <summary>In which runs parts of data directories are lost.</summary>
    Parts,

    /// <summary>When a data directory loses a part, and which part. Keyed by ordinal.</summary>
    PartLoss,

    /// <summary>In which runs entire data directories are replaced by stale copies or mixed up.</summary>
    Directories,

    /// <summary>Which data directory gets which fault. Keyed by ordinal.</summary>
    DirectoryFault,

    /// <summary>Which clients use connections, and how their routers are configured. Keyed by client.</summary>
    NativeClients = 200,

    /// <summary>What happens to a connection. Keyed by connection.</summary>
    Wire,

    /// <summary>In which runs a node sends forged messages, which no correct node would send.</summary>
    Forging = 220,

    /// <summary>The content, sender and receiver of a forged message. Keyed by ordinal.</summary>
    Forgery,

    /// <summary>When a node establishes a connection to a peer. Keyed by node, peer and the peer's incarnation.</summary>
    PeerDial,

    /// <summary>Whether nodes have addresses and join automatically, and what their files contain (keyed by node).</summary>
    Joining,

    /// <summary>Which runs have witnesses, and which have a custom state machine.</summary>
    Deployment,

    /// <summary>Which bits of a file region are corrupted. Keyed by node and time.</summary>
    Damage,

    /// <summary>In which runs storage faults, sizes and kinds are combined.</summary>
    Combination,

    /// <summary>In which runs committed entries may be lost, and in which runs an operator gives up on a node that is down.</summary>
    Loss = 260,

    /// <summary>Which thresholds are small.</summary>
    Thresholds = 300,

    /// <summary>In which runs backups are taken, and when and from which node (keyed by ordinal).</summary>
    Backups,

    /// <summary>What happens to a backup and to the cluster that is restored from it. Keyed by ordinal.</summary>
    Restore,

    /// <summary>How a faulty writer changes pieces of a snapshot.</summary>
    Encoding = 460,

    /// <summary>In which runs a log that lags behind a snapshot runs out of disk space.</summary>
    Outrun = 1800,

    /// <summary>Whether a leader's successor goes down just before the leader is stopped. Keyed by ordinal.</summary>
    Successor = 470,

    /// <summary>In which runs clients restart, and faults are injected when clients restart or give up.</summary>
    ClientFaults = 2200,

    /// <summary>Which client restarts, and when. Keyed by purpose and ordinal.</summary>
    ClientRestart,

    /// <summary>In which runs nodes run different releases, and what an operator does about that (keyed by purpose and ordinal).</summary>
    Programs = 2300,

    /// <summary>In which runs an application is released. Also which code a node runs and how that code fails (keyed by node and incarnation).</summary>
    Releases = 2400,

    /// <summary>The bounds of history, and in which runs clients use the store of feature level 0.2.</summary>
    StorePlan = 2500,

    /// <summary>Whether an operation uses the store of feature level 0.2, and which kind of operation it is. Keyed by client and number.</summary>
    StoreAction,

    /// <summary>The request that a store operation makes. Keyed by client and number.</summary>
    StoreRequest,

    /// <summary>A lock holder's characteristics, and when it acts. Keyed by holder.</summary>
    LockHolder = 2600,

    /// <summary>In which runs lock holders break each other's lock, and which nodes reject their watches (keyed by node and incarnation).</summary>
    BrokenLocks,

    /// <summary>Which followers suspect their leader after a fault (keyed by the fault's ordinal), and in which runs crashes reset connections.</summary>
    Suspicion = 3700,

    /// <summary>How long a background sync takes, and when it takes effect. Keyed by node and number.</summary>
    BackgroundSync,

    /// <summary>In which runs the store has pages, and which startups are configured without pages (keyed by node and incarnation).</summary>
    Pages = 3800,

    /// <summary>The plan of a run with a lasting fault, the lengths of its values, and where the fault is injected.</summary>
    Hardship = 3900,

    /// <summary>Which wall clocks are wrong, and by how much (keyed by node and ordinal).</summary>
    WallClocks = 4100,

    /// <summary>Which runs have slow readers, and what each reader reads and how slowly (keyed by node, incarnation and ordinal).</summary>
    SlowReaders = 4300,

    /// <summary>
    /// Which runs have an archive. Also the faults of the archive and its jobs, and which points are restored (keyed by purpose and ordinal).
    /// </summary>
    Archive = 4400,

    /// <summary>Which features a seed forces on, how much it stresses them, and what its faults target.</summary>
    Profile = 4500,

    /// <summary>In which runs leaders replace empty members automatically, and how soon.</summary>
    LostVolumes = 4600,

    /// <summary>In which runs the nodes have preferred leaders, and which.</summary>
    PreferredLeaders = 4650,

    /// <summary>When the external system is unavailable, and what happens to calls to it (keyed by node and incarnation).</summary>
    Outside = 4760,

    /// <summary>Which commands are timed to coincide with a deadline. Keyed by client and operation.</summary>
    Aim,

    /// <summary>In which runs a release of a service is rolled out, and how (keyed by turn).</summary>
    Rollout,

    /// <summary>How the application's code behaves in a run.</summary>
    Application = 5200,

    /// <summary>How long each call of a state machine takes. Keyed by node and incarnation.</summary>
    CallTimes,

    /// <summary>In which periods state machines are slow. Keyed by node and period.</summary>
    SlowPeriods,

    /// <summary>How long leader services take to stop. Keyed by node and incarnation.</summary>
    Tenures,

    /// <summary>In which runs the state machine is durable, and what happens to its files (keyed by node and incarnation).</summary>
    MachineFiles = 5300,

    /// <summary>In which runs clients send batches, and which proposals are batches (keyed by client and ordinal).</summary>
    Batches = 5412,

    /// <summary>In which periods a host's heap is nearly full. Keyed by node and period.</summary>
    FullHeap = 5450,

    /// <summary>When a native client cancels, is throttled or stops. Keyed by client.</summary>
    Interruptions,

    /// <summary>Which runs may exceed the fault model, and which are exercised after they have settled.</summary>
    Ending = 5500,

    /// <summary>Which runs have a database, the limits of its write lock, and what its callers do (keyed by node and application).</summary>
    Transactions = 5600,

    /// <summary>Which databases have a thread, when it lags and hangs (keyed by node and incarnation), and what an operator cancels.</summary>
    DatabaseThread,

    /// <summary>Which of a database's commands are slow or endless. Keyed by term and index.</summary>
    CommandDurations,
}
