using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.World.Nodes;

/// <summary>A command that the embedding application sends through its node's session.</summary>
/// <param name="Command">The bytes, without a session header.</param>
/// <param name="Timeout">How long the node may try.</param>
/// <param name="OnResult">Receives the outcome and the reply, once.</param>
internal sealed record HostOperation(ReadOnlyMemory<byte> Command, TimeSpan Timeout, Action<OperationOutcome, byte[]> OnResult)
{
    /// <summary>The term in which a leader service sends the command, or 0 for any other caller.</summary>
    public long Fence { get; init; }

    /// <summary>When the caller cancels, counted from the submission. Null if it never does.</summary>
    public TimeSpan? CancelAfter { get; init; }
}

/// <summary>
/// Submits, cancels and ends the operations of one process as the event loop does, with the production <see cref="ReplyTable"/>, which reuses tokens. Checks
/// that a canceled operation ends in the same pass, and that no other one is abandoned before its deadline.
/// </summary>
internal sealed class HostOperations(Node node, Func<TimeSpan> clock)
{
    private readonly ReplyTable _replies = new();
    private readonly List<Waiter> _cancelable = [];

    public void Submit(HostOperation operation)
    {
        TimeSpan now = clock();
        bool isFencedOff = operation.Fence != 0 && !(node.Raft.IsLeader && node.Raft.Term == operation.Fence);
        var waiter = new Waiter(this, operation, now);
        if (operation.CancelAfter is not null) _cancelable.Add(waiter);
        waiter.Token = _replies.Add(InboxKind.Operation, waiter, (ulong)operation.Fence);
        node.SubmitFenced(waiter.Token, CommandBuffer.Copy(operation.Command.Span), waiter.Deadline, operation.Fence, now);
        waiter.IsAccepted = true;
        if (isFencedOff && waiter.Outcome != OperationOutcome.NoLeader)
            throw new ViolationException($"ANS {node.Id} accepts a command that is fenced to term {operation.Fence}, in which it does not lead");
    }

    public void OnResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) => _replies.OnOperationResult(token, outcome, reply);

    /// <summary>Cancels the operations whose callers have stopped waiting. Call it before a pass.</summary>
    /// <returns>True if there were any.</returns>
    public bool CancelDue()
    {
        bool hasCanceled = false;
        foreach (Waiter waiter in _cancelable)
        {
            if (waiter.CancelAt > clock() || !_replies.IsWaiting(waiter)) continue;
            waiter.IsCanceled = true;
            node.CancelOperation(waiter.Token);
            hasCanceled = true;
        }

        return hasCanceled;
    }

    public void OnPassEnded()
    {
        _cancelable.RemoveAll(waiter => waiter.Outcome is not null);
        if (_cancelable.Exists(waiter => waiter.IsCanceled)) throw new ViolationException($"ANS {node.Id} does not end a canceled operation in the next pass");
    }

    /// <summary>Fails all pending operations. The event loop has ended while the application keeps running, so every caller must get an outcome.</summary>
    public void OnLoopEnded() => _replies.FailAll();

    private void Check(Waiter waiter, HostOperation operation, ReadOnlySpan<byte> reply)
    {
        if (node.Machines is { } machines && AcceptedReply.TryRead(reply, machines.Set) is not null)
            throw new ViolationException($"ANS {node.Id} tells its application only that a command was accepted");
        bool isFencedOff = operation.Fence != 0 && !node.Raft.LeadsIn(operation.Fence);
        bool mayEndEarly = !waiter.IsAccepted || waiter.IsCanceled || isFencedOff || node.IsStopping || node.Raft.IsAbandoned;
        if (waiter.Outcome == OperationOutcome.NoLeader && clock() < waiter.Deadline && !mayEndEarly)
            throw new ViolationException($"ANS {node.Id} gives up an operation {(waiter.Deadline - clock()).TotalMilliseconds} ms before its deadline");
    }

    private sealed class Waiter(HostOperations owner, HostOperation operation, TimeSpan submittedAt) : IOperationReceiver
    {
        public ulong Token { get; set; }

        public TimeSpan Deadline => submittedAt + operation.Timeout;

        public TimeSpan? CancelAt => submittedAt + operation.CancelAfter;

        /// <summary>Whether the call that submitted the operation has returned.</summary>
        public bool IsAccepted { get; set; }

        public bool IsCanceled { get; set; }

        public OperationOutcome? Outcome { get; private set; }

        public void OnOperationResult(OperationOutcome outcome, ReadOnlySpan<byte> reply)
        {
            Outcome = outcome;
            owner.Check(this, operation, reply);
            operation.OnResult(outcome, reply.ToArray());
        }
    }
}
