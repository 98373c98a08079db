using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>A client of a loop with one request, and what has become of that.</summary>
/// <param name="onAnswer">Told of each answer, before it is noted.</param>
internal sealed class LoopCaller(Action<LoopCaller, Enum>? onAnswer = null) : ICommandReceiver, IOperationReceiver, IReadReceiver
{
    public InboxKind Kind { get; init; }

    public ulong Token { get; set; }

    /// <summary>What the state machine is to echo.</summary>
    public byte[] Command { get; init; } = [];

    public ReadConsistency Consistency { get; init; }

    public TimeSpan Deadline { get; init; }

    /// <summary>The request has gone from the inbox to the node.</summary>
    public bool IsHanded { get; set; }

    public bool IsCancelled { get; set; }

    /// <summary>What was committed when the node got it.</summary>
    public long Committed { get; set; }

    /// <summary>The term in which the node has proposed it; 0: it has not.</summary>
    public long ProposedIn { get; set; }

    /// <summary>The term in which the node has got it as a follower; 0: it has not.</summary>
    public long FollowedIn { get; set; }

    /// <summary>A status or an outcome; null: none yet.</summary>
    public Enum? Answer { get; private set; }

    public ulong AnsweredId { get; private set; }

    public byte[] Reply { get; private set; } = [];

    public void OnCommandResult(ulong id, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        AnsweredId = id;
        Note(status, reply);
    }

    public void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply) => Note(outcome, reply);

    public void OnReadResult(ReadStatus status) => Note(status, default);

    private void Note(Enum answer, ReadOnlySpan<byte> reply)
    {
        Reply = reply.ToArray();
        onAnswer?.Invoke(this, answer);
        Answer = answer;
    }
}
