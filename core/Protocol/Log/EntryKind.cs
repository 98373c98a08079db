using DEngine.Protocol.Client;

namespace DEngine.Protocol.Log;

/// <summary>Specifies what a log entry contains.</summary>
/// <remarks>The numeric values are stored on disk and sent on the wire, and must never change.</remarks>
public enum EntryKind : byte
{
    /// <summary>
    /// The no-op entry that a leader appends at the start of its term, so that it can commit the entries of earlier terms (Raft §5.4.2, §8). From feature level
    /// 0.4 on, it contains the current date and time, and a leader also appends one later in its term to record that time has passed.
    /// </summary>
    Noop = 1,

    /// <summary>A client's command for the state machine, wrapped with its session information (<see cref="SessionEnvelope"/>).</summary>
    Command = 2,

    /// <summary>An entry that opens a client session. The session's ID is derived from the entry's position and the cluster's <c>HistoryId</c>.</summary>
    RegisterSession = 3,

    /// <summary>The new cluster membership. It takes effect on a node as soon as it is appended to that node's log.</summary>
    Membership = 4,

    /// <summary>An empty placeholder that a witness stores instead of any entry other than <see cref="Membership"/>.</summary>
    Omitted = 5,
}
