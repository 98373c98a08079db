using System.ComponentModel;

namespace DEngine.Protocol.Messages;

/// <summary>What became of one attempt to execute a command. On the wire: never renumber.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CommandStatus : byte
{
    /// <summary>Committed and applied; the reply is the state machine's.</summary>
    Applied = 0,

    /// <summary>Certainly not proposed: the node that was asked is not the leader and knows none.</summary>
    NoLeader = 1,

    /// <summary>Certainly not proposed: too much is waiting already. Try again later.</summary>
    Overloaded = 2,

    /// <summary>It may have been proposed, and may still be applied or not: leadership or the connection was lost before an answer.</summary>
    Unknown = 3,

    /// <summary>Certainly not applied by this attempt: the session is not known (evicted or never opened). Open a new one.</summary>
    SessionExpired = 4,

    /// <summary>Certainly not applied by this attempt: the sequence number was used before with another command, or is already acknowledged.</summary>
    SequenceInvalid = 5,

    /// <summary>Certainly not applied by this attempt: more commands of the session are outstanding than it may remember replies for.</summary>
    SessionWindowExceeded = 6,

    /// <summary>The state machine could not read the command.</summary>
    Malformed = 7,

    /// <summary>Certainly not proposed: no room on the leader's disk, or in a voter's memory.</summary>
    StorageFull = 8,
}
