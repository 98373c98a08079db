using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.World;

internal enum RequestKind : byte
{
    /// <summary>One attempt of the client's own session.</summary>
    Command,

    /// <summary>A reuse of a session's sequence number that already has a response.</summary>
    Repetition,

    /// <summary>An operation that goes through the node's session.</summary>
    Operation,

    Read,

    /// <summary>A read of all keys with a prefix.</summary>
    Scan,
}

/// <summary>A client's message to a node.</summary>
internal sealed record Request(int Client, RequestKind Kind)
{
    /// <summary>The number of the session's attempt, or of the client's operation.</summary>
    public ulong Attempt { get; init; }

    public EntryKind EntryKind { get; init; }

    public ReadOnlyMemory<byte> Payload { get; init; }

    public ReadConsistency Consistency { get; init; }

    /// <summary>The key of a read, or the prefix of a scan.</summary>
    public string Key { get; init; } = "";

    /// <summary>How long the node may try.</summary>
    public TimeSpan Timeout { get; init; }

    /// <inheritdoc cref="Nodes.HostOperation.Fence"/>
    public long Fence { get; init; }

    /// <inheritdoc cref="Nodes.HostOperation.CancelAfter"/>
    public TimeSpan? CancelAfter { get; init; }

    /// <summary>The credentials of the client's connection, or null if it has none.</summary>
    public SimulatedCredentials? Credentials { get; init; }

    /// <summary>The connection that carries the request, or 0 if there is none.</summary>
    public long Wire { get; init; }

    /// <summary>For a reused sequence number, the reply that the number got the first time.</summary>
    public byte[] FirstReply { get; init; } = [];

    /// <summary>For a reused sequence number, the entry that produced the first reply.</summary>
    public LogPosition FirstEntry { get; init; }
}

/// <summary>A node's response to a client.</summary>
internal sealed record NodeResponse
{
    public CommandStatus Status { get; init; }

    /// <summary>The leader, as the node knows it.</summary>
    public NodeId Leader { get; init; }

    public OperationOutcome Outcome { get; init; }

    public ReadStatus ReadStatus { get; init; }

    public byte[] Reply { get; init; } = [];

    public string? Value { get; init; }

    /// <summary>The state from which a read or scan was served. Its applied index identifies it.</summary>
    public KeyValueView View { get; init; }

    /// <summary>For a scan, the same state as the view, including its history and leases.</summary>
    public PublishedRoot? Root { get; init; }

    /// <summary>For a scan, the users and roles that the node had applied.</summary>
    public AccessState? Access { get; init; }

    /// <summary>For a scan, executes a query about times against <see cref="Root"/>.</summary>
    public Func<StoreQuery, StoreResponse>? QueryTimes { get; init; }

    /// <summary>The branch of the committed log that produced the state.</summary>
    public CommittedStates? Branch { get; init; }

    /// <summary>For a scan, the first page of results.</summary>
    public IReadOnlyList<KeyValueRecord> FirstPage { get; init; } = [];

    /// <summary>Whether <see cref="View"/> has more results after the first page.</summary>
    public bool HasMore { get; init; }
}
