namespace DEngine.Bench.Library.Nodes;

/// <summary>What a node replicates.</summary>
internal enum NodeKind { StateMachine, Service, DotNext, Database, PlainSqlite, EntityFramework, PlainEntityFramework }

/// <summary>The settings of a new node.</summary>
/// <param name="Kind">What the node replicates.</param>
/// <param name="Index">The node's position in <paramref name="Members"/>.</param>
/// <param name="Directory">The directory for the node's files.</param>
/// <param name="ListenAddress">The node's own address.</param>
/// <param name="Members">The addresses at which the nodes reach each other, which may be those of relays.</param>
internal sealed record NodeSetup(NodeKind Kind, int Index, string Directory, string ListenAddress, string[] Members);

/// <summary>One turn of load.</summary>
/// <param name="InFlight">The number of commands that are outstanding at any time.</param>
/// <param name="BatchSize">The number of commands in one proposal.</param>
/// <param name="Seconds">How long the callers keep proposing.</param>
/// <param name="Sql">The operation, if the node has a database.</param>
/// <param name="IsWarmUp">Whether the turn is not measured.</param>
internal sealed record LoadTurn(int InFlight, int BatchSize, double Seconds, SqlOperation Sql, bool IsWarmUp);

/// <summary>A request to a <see cref="NodeHost"/>. An empty request only asks for the node's status.</summary>
/// <param name="Start">Starts a node.</param>
/// <param name="Load">Runs a turn.</param>
/// <param name="HandOver">Asks the leader to hand over to the first node.</param>
/// <param name="Stop">Stops the node, and keeps the process.</param>
internal sealed record NodeRequest(NodeSetup? Start = null, LoadTurn? Load = null, bool HandOver = false, bool Stop = false);

/// <summary>A node's status after a request.</summary>
/// <param name="IsLeader">Whether the node is the leader.</param>
/// <param name="Applied">The number of commands that the node has applied.</param>
/// <param name="JitSeconds">The time that the process has spent compiling since it started.</param>
/// <param name="Turn">The result of the request's load, or null if it had none.</param>
internal sealed record NodeReply(bool IsLeader, long Applied, double JitSeconds, TurnResult? Turn);

/// <summary>The result of one turn.</summary>
/// <param name="Commands">The number of acknowledged commands.</param>
/// <param name="Seconds">The time from the first proposal to the last reply.</param>
/// <param name="Latencies">The result of <see cref="Statistics.LatencyCounts.Take"/>, with one latency for each proposal.</param>
internal sealed record TurnResult(long Commands, double Seconds, int[] Latencies)
{
    /// <summary>The CPU time of all three nodes, which the benchmark's own process adds.</summary>
    public double CpuSeconds { get; init; }
}
