using DEngine.Protocol.Client;

namespace DEngine.Protocol.Log;

/// <summary>What a log entry carries. The numbers are on disk and on the wire: never renumber.</summary>
public enum EntryKind : byte
{
    /// <summary>
    /// What a leader appends first in its term so that it can commit by counting (Raft §5.4.2, §8). From feature level 0.4 on it holds the date, and a leader
    /// also appends it to record the time.
    /// </summary>
    Noop = 1,

    /// <summary>A client's command for the state machine, wrapped with its session (<see cref="SessionEnvelope"/>).</summary>
    Command = 2,

    /// <summary>Opens a client session; its identity is the index at which this entry is applied.</summary>
    RegisterSession = 3,

    /// <summary>The members from here on (<c>MembershipFormat</c>): in effect as soon as it is in a log.</summary>
    Membership = 4,

    /// <summary>Empty: what a witness keeps in place of any entry but <see cref="Membership"/>.</summary>
    Omitted = 5,
}
