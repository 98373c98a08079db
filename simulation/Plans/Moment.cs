using System.ComponentModel;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Plans.Regimes;

namespace DEngine.Simulation.Plans;

/// <summary>
/// Instants at which much is decided and little is known to the others yet. A fault that strikes there, rather than at any time, meets what chance hardly ever
/// meets.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum Moment : byte
{
    /// <summary>A leader's commit index moves for the first time in its term.</summary>
    FirstCommit,

    /// <summary>A leader's commit index moves again.</summary>
    Commit,

    /// <summary>A node has answered a candidate.</summary>
    Vote,

    /// <summary>A follower has refused entries because its log differs.</summary>
    Conflict,

    /// <summary>A node has told a client of success.</summary>
    Answer,

    /// <summary>A leader has been asked to hand leadership over, or has told another node to take over.</summary>
    HandOver,

    /// <summary>A node asks for votes, or whether it would get them.</summary>
    Campaign,

    /// <summary>A process has started and read its log.</summary>
    Start,

    /// <summary>A node leads a new term. Drawn apart from the others, see <see cref="MembershipDraw"/>.</summary>
    Elected,

    /// <summary>A leader has begun a change of the members: it is in effect there, and hardly any other node knows. Drawn apart from the others.</summary>
    Change,

    /// <summary>A leader sends a part of a snapshot. Drawn apart from the others, see <see cref="RotDraw"/>.</summary>
    Sending,

    /// <summary>
    /// A node that lacked entries which it may have acknowledged has them, or they are given up. Drawn apart from the others, see <see cref="EchoDraw"/>.
    /// </summary>
    Recovered,

    /// <summary>A node follows a leader that it did not follow. Drawn apart from the others.</summary>
    Follows,

    /// <summary>A process has started and lacks what it may have acknowledged. Drawn apart from the others.</summary>
    Lacking,

    /// <summary>A leader's snapshot has taken the place of a node's state. Drawn apart from the others.</summary>
    Restored,

    /// <summary>A process has ended in the middle of something: the power may be why.</summary>
    Ended,

    /// <summary>A node's snapshot is durable, and what it covers is about to be removed.</summary>
    Saved,

    /// <summary>A node asks for a read index, or gives one.</summary>
    ReadIndex,

    /// <summary>A leader's snapshot is durable, and a log that contradicts it has not been cut yet.</summary>
    Received,

    /// <summary>A node's own snapshot covers entries that its log has yet to write. Drawn apart from the others, see <see cref="OutrunDraw"/>.</summary>
    Outrun,

    /// <summary>A client that has asked this node gives up without knowing the outcome. Drawn apart from the others, see <see cref="ClientRegimes"/>.</summary>
    ClientGivesUp,

    /// <summary>A client that has talked to this node starts anew, and forgets its session. Drawn apart from the others.</summary>
    ClientRestarts,

    /// <summary>A save has moved live values to a new page, and no checkpoint names that yet. Drawn apart from the others, see <see cref="ProfileDraw"/>.</summary>
    Cleaning,

    /// <summary>A leader's job is on its way to the archive, or has taken effect there and the leader does not know yet. Drawn apart from the others.</summary>
    ArchiveJob,

    /// <summary>A leader has proposed to fire a timer. Drawn apart from the others.</summary>
    Timer,

    /// <summary>The outside world has got a call, or a node has proposed its outcome. Drawn apart from the others.</summary>
    Call,

    /// <summary>A leader has learned that a follower's state machine has halted. Drawn apart from the others.</summary>
    Halt,
}
