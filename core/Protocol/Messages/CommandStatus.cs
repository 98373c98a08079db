namespace DEngine.Protocol.Messages;

/// <summary>The outcome of one attempt to execute a command. The values are sent on the wire, and must never change.</summary>
internal enum CommandStatus : byte
{
    /// <summary>The command was committed and applied. The reply comes from the state machine.</summary>
    Applied = 0,

    /// <summary>The command was definitely not proposed, because the node is not the leader and knows of no leader.</summary>
    NoLeader = 1,

    /// <summary>The command was definitely not proposed, because too many requests are already waiting. Try again later.</summary>
    Overloaded = 2,

    /// <summary>
    /// The command may have been proposed, and may or may not be applied, because leadership or the connection was lost before a response arrived.
    /// </summary>
    Unknown = 3,

    /// <summary>This attempt definitely did not apply the command, because the session is unknown (evicted or never opened). Open a new session.</summary>
    SessionExpired = 4,

    /// <summary>
    /// This attempt definitely did not apply the command, because its sequence number was already used for another command, or is already acknowledged.
    /// </summary>
    SequenceInvalid = 5,

    /// <summary>
    /// This attempt definitely did not apply the command, because the session has more outstanding commands than it can remember replies for.
    /// </summary>
    SessionWindowExceeded = 6,

    /// <summary>The state machine could not read the command.</summary>
    Malformed = 7,

    /// <summary>The command was definitely not proposed, because the leader's disk or a voter's memory is full.</summary>
    StorageFull = 8,
}
