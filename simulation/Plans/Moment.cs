using DEngine.Simulation.Plans.FaultProfiles;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.Plans;

/// <summary>
/// Critical points in time, at which a node has decided something that the others do not know yet. Injecting a fault at such a moment reaches states that
/// randomly timed faults almost never reach. A moment that is "selected separately" gets its fault probability from a specific generator or fault
/// profile, and not from the general random selection.
/// </summary>
internal enum Moment : byte
{
    /// <summary>A leader's commit index advances for the first time in its term.</summary>
    FirstCommit,

    /// <summary>A leader's commit index advances again.</summary>
    Commit,

    /// <summary>A node has responded to a candidate.</summary>
    Vote,

    /// <summary>A follower has rejected entries because its log differs.</summary>
    Conflict,

    /// <summary>A node has reported success to a client.</summary>
    Answer,

    /// <summary>A leader has been asked to transfer leadership, or has told another node to take over.</summary>
    HandOver,

    /// <summary>A node requests votes or pre-votes.</summary>
    Campaign,

    /// <summary>A process has started and read its log.</summary>
    Start,

    /// <summary>A node has become the leader of a new term. This moment is selected separately; see <see cref="MembershipGenerator"/>.</summary>
    Elected,

    /// <summary>
    /// A leader has begun a membership change, which is in effect on the leader but known to hardly any other node. This moment is selected separately.
    /// </summary>
    Change,

    /// <summary>A leader sends part of a snapshot. This moment is selected separately; see <see cref="CorruptionGenerator"/>.</summary>
    Sending,

    /// <summary>
    /// A node that was missing entries which it may have acknowledged has recovered them, or their loss was accepted. This moment is selected separately; see
    /// <see cref="EchoGenerator"/>.
    /// </summary>
    Recovered,

    /// <summary>A node starts to follow a new leader. This moment is selected separately.</summary>
    Follows,

    /// <summary>A process has started, and is missing data that it may have acknowledged. This moment is selected separately.</summary>
    Lacking,

    /// <summary>A leader's snapshot has replaced a node's state. This moment is selected separately.</summary>
    Restored,

    /// <summary>A process has been terminated in the middle of an operation, possibly by a power loss.</summary>
    Ended,

    /// <summary>A node's snapshot is durable, and what it covers is about to be removed.</summary>
    Saved,

    /// <summary>A node requests a read index, or responds with one.</summary>
    ReadIndex,

    /// <summary>A snapshot received from the leader is durable, and a log that conflicts with it has not been truncated yet.</summary>
    Received,

    /// <summary>
    /// A node's own snapshot covers entries that its log has not written yet. This moment is selected separately; see <see cref="OutrunGenerator"/>.
    /// </summary>
    Outrun,

    /// <summary>
    /// A client that sent a request to this node gives up without knowing the outcome.
    /// This moment is selected separately; see <see cref="ClientFaultProfiles"/>.
    /// </summary>
    ClientGivesUp,

    /// <summary>A client that has contacted this node restarts, and forgets its session. This moment is selected separately.</summary>
    ClientRestarts,

    /// <summary>
    /// A save has moved live values to a new page that no checkpoint refers to yet. This moment is selected separately; see <see cref="ProfileGenerator"/>.
    /// </summary>
    Cleaning,

    /// <summary>
    /// A leader's job is on its way to the archive, or has taken effect there without the leader knowing yet. This moment is selected separately.
    /// </summary>
    ArchiveJob,

    /// <summary>A leader has proposed to fire a timer. This moment is selected separately.</summary>
    Timer,

    /// <summary>The external system has received a call, or a node has proposed the call's outcome. This moment is selected separately.</summary>
    Call,

    /// <summary>A leader has learned that a follower's state machine has halted. This moment is selected separately.</summary>
    Halt,
}
