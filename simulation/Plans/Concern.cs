namespace DEngine.Simulation.Plans;

/// <summary>What a random stream is for. Each concern draws from its own, so that one more draw for one does not change another.</summary>
internal enum Concern
{
    /// <summary>The swarm: what the run is made of.</summary>
    Plan = 1,

    /// <summary>How long a frame takes; by link and ordinal.</summary>
    FrameDelay,

    /// <summary>What becomes of a frame; by link and ordinal.</summary>
    FrameFate,

    /// <summary>The next fault; by ordinal.</summary>
    Fault,

    /// <summary>What befalls a new leader; by node and term.</summary>
    NewLeader,

    /// <summary>How long a disk job takes; by node and ordinal.</summary>
    DiskLatency,

    /// <summary>What a crash leaves on the disk; by node and life.</summary>
    DiskAtCrash,

    /// <summary>Rates of clocks; by node.</summary>
    ClockRate,

    /// <summary>Offsets of clocks; by node and life.</summary>
    ClockOffset,

    /// <summary>When nodes first start; by node.</summary>
    FirstStart,

    /// <summary>The node's own stream; by node and life.</summary>
    Node,

    /// <summary>What a client is like; by client.</summary>
    Client,

    /// <summary>What a client does next; by client and ordinal.</summary>
    Operation,

    /// <summary>Where a client turns while it is at an operation; by client and ordinal.</summary>
    Routing,

    /// <summary>The mix of what clients do.</summary>
    Workload,

    /// <summary>At which moments faults strike.</summary>
    Moments,

    /// <summary>Whether a fault strikes at a moment; by moment, node and ordinal.</summary>
    Moment,

    /// <summary>What strikes there; by node and ordinal.</summary>
    Strike,

    /// <summary>Whether a client uses a number again, and for what; by client and ordinal.</summary>
    Careless,

    /// <summary>When nodes write snapshots, and how these travel.</summary>
    Snapshots,

    /// <summary>How long a step with a snapshot takes; by node and ordinal.</summary>
    SnapshotLatency,

    /// <summary>How often states are compared, and in which runs one goes wrong.</summary>
    WrongEffect,

    /// <summary>Whether and how much is acknowledged before it is synced.</summary>
    Persistence,

    /// <summary>Which nodes are members, and whether that changes.</summary>
    Membership,

    /// <summary>Identities of disks; by node and how often it was wiped.</summary>
    Identity,

    /// <summary>How fast what is on disk is read again.</summary>
    Scrub,

    /// <summary>How hard the members change, and in which runs besides.</summary>
    Reconfiguration,

    /// <summary>How damage meets operations that are just using what is damaged.</summary>
    Rot,

    /// <summary>Which bit turns over, when, and what else goes wrong then.</summary>
    BitFlip,

    /// <summary>In which runs snapshots overtake what is under way to disks.</summary>
    Overtaking,

    /// <summary>In which runs a node that leads again hears what it was told the last time.</summary>
    Echoing,

    /// <summary>Lives of directories; by node, and how often it was wiped and started.</summary>
    Incarnation,

    /// <summary>The history of a cluster that was formed before the run.</summary>
    History,

    /// <summary>When callers' threads read, and at which step of a pass; by ordinal.</summary>
    Readers,

    /// <summary>In which runs nodes are stopped in order.</summary>
    Stopping,

    /// <summary>In which runs logs and snapshots compete for room.</summary>
    Room,

    /// <summary>In which runs directories lose parts.</summary>
    Parts,

    /// <summary>When a directory loses which part; by ordinal.</summary>
    PartLoss,

    /// <summary>In which runs whole directories are put back or mixed up.</summary>
    Directories,

    /// <summary>What becomes of which directory; by ordinal.</summary>
    DirectoryFault,

    /// <summary>Which clients talk over connections, and what their routers are like; by client.</summary>
    NativeClients = 200,

    /// <summary>What becomes of a connection; by connection.</summary>
    Wire,

    /// <summary>In which runs a node says what no correct node says.</summary>
    Forging = 220,

    /// <summary>What is said, by which node and to which; by ordinal.</summary>
    Forgery,

    /// <summary>When a node has a connection to a peer; by node, peer and the peer's life.</summary>
    PeerDial,

    /// <summary>Whether nodes have addresses and join by themselves; and, by node, what their files say.</summary>
    Joining,

    /// <summary>In which runs there are witnesses, and in which an own state machine.</summary>
    Deployment,

    /// <summary>Which bits of a place are damaged; by node and instant.</summary>
    Damage,

    /// <summary>In which runs faults of storage, sizes and kinds are combined.</summary>
    Combination,

    /// <summary>In which runs committed entries may be lost, and in which an operator gives up a node that is away.</summary>
    Loss = 260,

    /// <summary>Which thresholds are small.</summary>
    Thresholds = 300,

    /// <summary>In which runs backups are taken; and, by ordinal, when and of which node.</summary>
    Backups,

    /// <summary>What befalls a backup and the cluster that is restored from it; by ordinal.</summary>
    Restore,

    /// <summary>How a faulty writer changes pieces of a snapshot.</summary>
    Encoding = 460,

    /// <summary>In which runs a log that lags behind a snapshot finds no room.</summary>
    Outrun = 1800,

    /// <summary>Whether the successor of a leader goes down just before that is stopped; by ordinal.</summary>
    Successor = 470,

    /// <summary>In which runs clients restart, and faults strike where they do or give up.</summary>
    ClientFaults = 2200,

    /// <summary>When which client restarts; by purpose and ordinal.</summary>
    ClientRestart,

    /// <summary>In which runs programs are mixed; and, by purpose and ordinal, what an operator does about them.</summary>
    Programs = 2300,

    /// <summary>In which runs an application is released; and, by node and life, which code a node runs and what goes wrong in it.</summary>
    Releases = 2400,

    /// <summary>The bounds of history, and in which runs clients use the store of feature level 0.2.</summary>
    StorePlan = 2500,

    /// <summary>Whether an operation is of that store, and of which kind; by client and number.</summary>
    StoreAction,

    /// <summary>What such an operation asks for; by client and number.</summary>
    StoreRequest,

    /// <summary>What a lock holder is like, and when it acts; by holder.</summary>
    LockHolder = 2600,

    /// <summary>In which runs holders break each other's lock; and by node and life, which nodes refuse their watches.</summary>
    BrokenLocks,

    /// <summary>Which followers suspect their leader after a fault, by the fault's ordinal; and in which runs crashes reset connections.</summary>
    Suspicion = 3700,

    /// <summary>How long a sync in the background takes, and when it takes effect; by node and number.</summary>
    BackgroundSync,

    /// <summary>In which runs the store has pages; and by node and life, which starts have none.</summary>
    Pages = 3800,

    /// <summary>The plan of a run with a hardship, the lengths of its values, and where the hardship strikes.</summary>
    Hardship = 3900,

    /// <summary>Which wall clocks are wrong; and, by node and ordinal, by how much.</summary>
    WallClocks = 4100,

    /// <summary>In which runs there are slow readers; and, by node, life and ordinal, what one reads and how slowly.</summary>
    SlowReaders = 4300,

    /// <summary>In which runs there is an archive; and, by purpose and ordinal, what befalls it and its jobs, and which points are restored.</summary>
    Archive = 4400,

    /// <summary>Which features a seed forces on, how hard it presses them, and where its faults aim.</summary>
    Profile = 4500,

    /// <summary>In which runs leaders replace empty members by themselves, and how soon.</summary>
    LostVolumes = 4600,

    /// <summary>In which runs the nodes have preferred leaders, and which.</summary>
    PreferredLeaders = 4650,

    /// <summary>When the outside world is away; and, by node and life, what befalls the calls to it.</summary>
    Outside = 4760,

    /// <summary>Which commands are aimed at a deadline; by client and operation.</summary>
    Aim,

    /// <summary>In which runs the release of a service is rolled out; and, by turn, how.</summary>
    Rollout,

    /// <summary>How the application's code behaves in a run.</summary>
    Application = 5200,

    /// <summary>How long each call of a state machine takes; by node and life.</summary>
    CallTimes,

    /// <summary>In which periods state machines are slow; by node and period.</summary>
    SlowPeriods,

    /// <summary>How long leader services take to stop; by node and life.</summary>
    Tenures,

    /// <summary>In which runs the state machine is durable; and, by node and life, what happens to its files.</summary>
    MachineFiles = 5300,

    /// <summary>In which runs clients send batches; and, by client and ordinal, which proposals are batches.</summary>
    Batches = 5412,
}
