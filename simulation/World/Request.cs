using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants.Answers;

namespace DEngine.Simulation.World;

internal enum RequestKind : byte
{
    /// <summary>One attempt of the client's own session.</summary>
    Command,

    /// <summary>A number of the client's session that has been answered, used again.</summary>
    Repetition,

    /// <summary>An operation carried through by the session of the node.</summary>
    Operation,

    Read,

    /// <summary>Every key with a prefix.</summary>
    Scan,
}

/// <summary>A client's message to a node.</summary>
internal sealed record Request(int Client, RequestKind Kind)
{
    /// <summary>The session's attempt, or the client's operation.</summary>
    public ulong Attempt { get; init; }

    public EntryKind EntryKind { get; init; }

    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>The prefix of the state machine that a session's attempt is for, or null if it is not for one.</summary>
    public byte[]? MachinePrefix => new UnwrappedCommand(EntryKind, Payload).Classified.Name is [_, ..] name ? NamePrefix.Of(name) : null;

    public ReadConsistency Consistency { get; init; }

    /// <summary>Of a read, or the prefix of a scan.</summary>
    public string Key { get; init; } = "";

    /// <summary>How long the node may try.</summary>
    public TimeSpan Patience { get; init; }

    /// <inheritdoc cref="Nodes.HostOperation.Fence"/>
    public long Fence { get; init; }

    /// <inheritdoc cref="Nodes.HostOperation.CancelAfter"/>
    public TimeSpan? CancelAfter { get; init; }

    /// <summary>The connection that it comes over; 0: none.</summary>
    public long Wire { get; init; }

    /// <summary>Of a repetition: what the number was answered with the first time.</summary>
    public byte[] FirstReply { get; init; } = [];

    /// <summary>Of a repetition: the entry that gave that answer.</summary>
    public LogPosition FirstEntry { get; init; }
}

/// <summary>A node's answer.</summary>
internal sealed record Answer
{
    public CommandStatus Status { get; init; }

    /// <summary>The leader, as the node knows it.</summary>
    public NodeId Leader { get; init; }

    public OperationOutcome Outcome { get; init; }

    public ReadStatus ReadStatus { get; init; }

    public byte[] Reply { get; init; } = [];

    public string? Value { get; init; }

    /// <summary>The state that a read or scan was answered from, and names by its index.</summary>
    public KeyValueView View { get; init; }

    /// <summary>Of a scan: the same state, with its history and leases.</summary>
    public PublishedRoot? Root { get; init; }

    /// <summary>The branch of the committed log that gives that state.</summary>
    public CommittedStates? Branch { get; init; }

    /// <summary>Of a scan: what it found first.</summary>
    public IReadOnlyList<KeyValueRecord> FirstPage { get; init; } = [];

    /// <summary>There is more in <see cref="View"/> after the first page.</summary>
    public bool HasMore { get; init; }
}
